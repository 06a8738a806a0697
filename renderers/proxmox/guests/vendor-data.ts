/**
 * Turns `create.cloudInit` into a vendor file. Custom user data would replace the keys and host name that Proxmox VE
 * generates, whereas vendor data is added to them (qemu-server 9.2.6, QemuServer/Cloudinit.pm).
 */
import { serviceDefinition, type GuestCreateOptions, type Lab } from '../../renderer.ts'
import type { GuestVendorData } from '../../shared/model/guest-source-plan.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { defaultFileStorage } from './guest-source.ts'
import { storageAcceptsContentOnNode, type GuestWithCreateOptions } from './guest-spec.ts'

/** Any node may start the VM, because `upkeep` and administrators migrate guests that HA does not manage. */
export function planVendorData(lab: Lab, { guest }: GuestWithCreateOptions): GuestVendorData | null {
  const text = formatVendorData(lab, guest.create)
  if (text === null) return null
  const volume = `${findSnippetStorage(lab) ?? defaultFileStorage}:snippets/quorate-${guest.vmid}-vendor.yaml`
  return { volume, text, nodes: proxmoxNodes(lab).map(({ name }) => name) }
}

/** Null without `cloudInit`, or if its file is missing. A map is written as JSON, which is valid YAML. */
export function formatVendorData({ files }: Lab, { cloudInit }: GuestCreateOptions): string | null {
  if (cloudInit === undefined) return null
  if (typeof cloudInit !== 'string') return `#cloud-config\n${JSON.stringify(cloudInit, null, 2)}\n`
  return Object.hasOwn(files, cloudInit) ? (files[cloudInit] ?? null) : null
}

/** Returns the first storage in the lab that accepts snippets on every node. */
export function findSnippetStorage(lab: Lab): string | undefined {
  const nodes = proxmoxNodes(lab)
  const storages = Object.entries(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {})
  return storages.find(([, storage]) =>
    nodes.every(({ name }) => storageAcceptsContentOnNode(storage, name, 'snippets')),
  )?.[0]
}

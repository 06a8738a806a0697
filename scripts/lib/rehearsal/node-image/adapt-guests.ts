/** Adapts guests with "create" for a rehearsal whose nodes run the real Proxmox VE. Pure. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { mountKind, rootDiskKind, storageKind } from '../../../../renderers/shared/guests/disks.ts'
import { deviceKinds, isProxmoxKeyOfKind, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { rehearsalSharedStoragePath } from './node-files.ts'

/**
 * A directory storage that all nodes share. It replaces the storages that a rehearsal cannot provide: LVM, NFS, Ceph
 * and missing disks.
 */
const rehearsalStorage = 'rehearsal'

export const rehearsalStorageConfig = `dir: ${rehearsalStorage}\n\tpath ${rehearsalSharedStoragePath}\n\tcontent rootdir,vztmpl\n\tshared 1\n`

/** The path of a container's template on the nodes. */
export function rehearsalLxcTemplatePath(host: string): string {
  return `${rehearsalSharedStoragePath}/template/cache/${host}.tar.gz`
}

export function zfsDatasetsByStorage({ hosts }: LabRendering): ReadonlyMap<string, string> {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const entries = files
    .filter(({ path }) => path === '/etc/pve/storage.cfg')
    .flatMap(({ entries: fileEntries = {} }) => Object.values(fileEntries))
  return new Map(
    entries.flatMap((entry) => {
      const [, id, dataset] = /^zfspool: (\S+)[^]*?^\s+pool (\S+)/m.exec(entry) ?? []
      return id === undefined || dataset === undefined ? [] : [[id, dataset] as const]
    }),
  )
}

/**
 * Containers are created from a template that has their packages. VMs are marked as not created by quorate, because
 * they would need a cloud image and KVM. So are containers that need a network outside the lab. `missing` lists the programs that test doubles replace; guests created with
 * those programs are left unchanged.
 */
export function adaptGuestsForRealPveRehearsal(rendering: LabRendering, missing: readonly string[]): LabRendering {
  if (rendering.guests === undefined) return rendering
  const all = Object.entries(rendering.guests)
  const vms = new Map(
    all.filter(
      ([, guest]) => (guest.tool === 'qm' || needsOutsideNetwork(rendering, guest)) && !missing.includes(guest.tool),
    ),
  )
  const zfs = zfsDatasetsByStorage(rendering)
  const guests = all
    .filter(([host]) => !vms.has(host))
    .map(
      ([host, guest]) =>
        [
          host,
          missing.includes(guest.tool) ? guest : useRehearsalTemplate(host, withoutDeviceSettings(guest), zfs),
        ] as const,
    )
  const hosts = Object.entries(rendering.hosts).map(
    ([host, bundle]) => [host, withoutDeviceEntries(withoutVms(bundle, vms))] as const,
  )
  return { ...rendering, guests: Object.fromEntries(guests), hosts: Object.fromEntries(hosts) }
}

/** Whether the guest needs a VLAN, a DHCP server, or a bridge on which its node has no address. */
function needsOutsideNetwork({ guestBridges = [] }: LabRendering, { node, commands }: GuestCreationPlan): boolean {
  const nics = commands.flat().filter((arg) => /(?:^|,)bridge=/.test(arg))
  const unmanaged = guestBridges.filter((bridge) => bridge.node === node).map(({ name }) => `bridge=${name}`)
  return nics.some(
    (nic) => /,(?:tag=|ip=dhcp)/.test(nic) || nic.split(',').some((option) => unmanaged.includes(option)),
  )
}

/** A rehearsal node has none of the folders, devices and storages of the real one. */
function isNodeDevice(line: string): boolean {
  const key = parseGuestKey(line.replace(/:.*/, ''))
  const { kind, name } = key.owner ?? key
  return (kind.only === 'lxc' && deviceKinds.includes(kind)) || (kind === storageKind && name.startsWith('/'))
}

function withoutDeviceSettings(guest: GuestCreationPlan): GuestCreationPlan {
  return guest.settings === undefined
    ? guest
    : { ...guest, settings: guest.settings.filter((line) => !isNodeDevice(line)) }
}

function withoutDeviceEntries(bundle: HostConfigBundle): HostConfigBundle {
  const parts = bundle.parts.map((part) => {
    const files = part.files.map((file) => {
      if (file.entries === undefined || parseGuestConfigPath(file.path)?.type !== 'lxc') return file
      return {
        ...file,
        entries: Object.fromEntries(Object.entries(file.entries).filter(([key]) => !isNodeDevice(key))),
      }
    })
    return { ...part, files }
  })
  return { ...bundle, parts }
}

function useRehearsalTemplate(
  host: string,
  guest: GuestCreationPlan,
  zfs: ReadonlyMap<string, string>,
): GuestCreationPlan {
  const template = { name: `${rehearsalStorage}:vztmpl/${host}.tar.gz`, storage: rehearsalStorage }
  const isVolumeOption = (arg: string) =>
    [rootDiskKind, mountKind].some((kind) => isProxmoxKeyOfKind(kind, arg.slice(2)))
  const commands = guest.commands.map((args) =>
    args.map((arg, index) =>
      isVolumeOption(args[index - 1] ?? '') && !zfs.has(arg.split(':')[0] ?? '')
        ? arg.replace(/^[^:]+/, rehearsalStorage)
        : arg,
    ),
  )
  return { ...guest, template, commands, ...(!zfs.has(guest.storage ?? '') && { storage: rehearsalStorage }) }
}

function withoutVms(bundle: HostConfigBundle, vms: ReadonlyMap<string, GuestCreationPlan>): HostConfigBundle {
  const { guest: _, ...way } = bundle.way
  if (vms.has(bundle.host)) return { ...bundle, way }
  const vmids = new Set<number | undefined>([...vms.values()].map(({ vmid }) => vmid))
  return {
    ...bundle,
    parts: bundle.parts.filter(({ files }) => !files.some(({ path }) => vmids.has(parseGuestConfigPath(path)?.vmid))),
  }
}

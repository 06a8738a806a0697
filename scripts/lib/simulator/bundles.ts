/** Queries and edits the hosts of a rendering, to prepare it for simulated hosts or a rehearsal. Pure. */
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

export function isProxmoxNodeBundle({ kind, platform }: HostConfigBundle): boolean {
  return kind === 'node' && platform === 'proxmox'
}

/** Whether the guest is created from a cloud image or cloned for cloud-init. Such a system runs systemd-resolved. */
export function isCloudVm({ guests }: Pick<LabRendering, 'guests'>, host: string): boolean {
  const guest = guests?.[host]
  if (guest?.tool !== 'qm' || guest.unmanaged === true || guest.lacksCloudInit === true) return false
  return guest.existing === undefined && guest.installer === undefined
}

export function mapHostBundles(
  rendering: LabRendering,
  change: (bundle: HostConfigBundle) => HostConfigBundle,
): LabRendering {
  return { ...rendering, hosts: mapValues(rendering.hosts, change) }
}

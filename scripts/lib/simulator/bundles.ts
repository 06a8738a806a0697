/** Queries and edits the hosts of a rendering, to prepare it for simulated hosts or a rehearsal. Pure. */
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

export function isProxmoxNodeBundle({ kind, platform }: HostConfigBundle): boolean {
  return kind === 'node' && platform === 'proxmox'
}

export function mapHostBundles(
  rendering: LabRendering,
  change: (bundle: HostConfigBundle) => HostConfigBundle,
): LabRendering {
  return { ...rendering, hosts: mapValues(rendering.hosts, change) }
}

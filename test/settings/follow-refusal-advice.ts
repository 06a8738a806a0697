/** Follows the instructions in a deployment's refusal on the hosts, as an administrator would. */
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import type { Failure } from '../../scripts/lib/failure.ts'
import { followCorosyncAdvice, labNodeNames } from './corosync-by-hand.ts'
import type { LabValues } from './lab-files.ts'
import type { SettingsTestLab } from './simulated-lab.ts'

/** Returns the options for the next deployment, or null if the refusal has no known instructions. */
export async function followRefusalAdvice(
  lab: SettingsTestLab,
  to: LabValues,
  { code, next, where }: Failure,
): Promise<Partial<DeployRequest> | null> {
  const released = /quorate release (.+) --apply, then quorate deploy/.exec(next)?.[1]
  if (released !== undefined) {
    await lab.release(released.split(' '), to)
    return {}
  }
  const [, hosts, line = ''] = /^on (.+?): (printf .+); then deploy again$/.exec(next) ?? []
  if (hosts !== undefined) {
    for (const host of hosts.split(', ')) await lab.type(host, line)
    return {}
  }
  // Adopts only files that quorate left behind on purpose. Any other file would be one that quorate wrote and lost
  // track of.
  const isLeftover = where.split(', ').every((location) => lab.left.has(location))
  if (code === 'unmanaged-files' && next.includes('--adopt') && isLeftover) return { adopt: true }
  if (code === 'node-has-guests' && next.includes('qm migrate, pct migrate')) {
    await lab.type(labNodeNames(to)[0], migrateGuestsCommand(where, labNodeNames(to)[0]))
    return {}
  }
  return followCorosyncAdvice(lab, to, next)
}

/** Simulates a migration by moving the guests' configuration files, as Proxmox VE's own commands do. */
function migrateGuestsCommand(from: string, to: string): string {
  const kinds = ['lxc', 'qemu-server'].map((kind) => `/etc/pve/nodes/${from}/${kind}/*.conf`)
  return `for file in ${kinds.join(' ')}; do kind=\${file%/*}; [ ! -e "$file" ] || mv "$file" /etc/pve/nodes/${to}/"\${kind##*/}"/; done`
}

/** Refuses a migration that Proxmox VE would reject or that would not fit on the target node. */
import { refused } from '../../failure.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import { createMigrationCheck } from '../../proxmox/guests/mobility/migration-check.ts'
import type { MigrationObstacleKind, MigrationObstacle } from '../../proxmox/guests/mobility/migration-obstacles.ts'
import type { GuestMigrationOrRename } from './migrate-and-rename.ts'

/** `earlier` are the relocations planned so far. Guests that migrate to the same node also need memory there. `all` includes the later ones. */
export async function queryMigrationObstacles(
  { target, commands }: Pick<DeploymentRun, 'commands' | 'target'>,
  { guest, node, live }: GuestMigrationOrRename,
  earlier: readonly GuestMigrationOrRename[],
  all: readonly GuestRenameOrMove[],
): Promise<readonly MigrationObstacle[]> {
  const check = await createMigrationCheck(commands, node, [live], {
    antiAffinity: target.antiAffinity,
    earlier: earlier.flatMap((each) => (each.needsMove ? [{ guest: each.live, to: each.guest.node }] : [])),
    destinations: new Map(all.flatMap((each) => (each.needsMove ? [[each.guest.vmid, each.guest.node] as const] : []))),
  })
  // If the lab has a cluster, the nodes join it before any guest migrates.
  const isLabCluster = target.hosts[guest.node]?.parts.some(({ files }) =>
    files.some(({ path }) => path === '/etc/pve/corosync.conf'),
  )
  const members = check.files.get('corosync.conf')?.match(/(?<=^\s*name: *)\S+/gm) ?? ([] as string[])
  if (isLabCluster !== true && !members.includes(guest.node))
    return [{ kind: 'cluster', what: `${node} and ${guest.node} are not in the same cluster` }]
  return await check.findObstacles(live, guest.node)
}

/** `ignoredKinds` are the obstacles that the run removes before the migration. Returns those of them that exist. */
export async function refuseObstacles(
  run: Pick<DeploymentRun, 'session' | 'commands' | 'target'>,
  relocation: GuestMigrationOrRename,
  earlier: readonly GuestMigrationOrRename[],
  all: readonly GuestRenameOrMove[],
  ignoredKinds: readonly MigrationObstacleKind[] = [],
): Promise<readonly MigrationObstacle[]> {
  const found = await queryMigrationObstacles(run, relocation, earlier, all)
  const obstacles = found.filter(({ kind }) => !ignoredKinds.includes(kind))
  if (obstacles.length === 0) return found
  const { host, guest } = relocation
  const what = `${host} cannot migrate to ${guest.node}: ${obstacles.map((each) => each.what).join('; ')}`
  throw refused('guest-migration-blocked', host, { what, next: adviseNextStep(relocation, obstacles) })
}

/** The obstacles that are removed on the nodes, or go away by themselves. */
const outsideTheLab: readonly MigrationObstacleKind[] = ['status', 'lock', 'snapshot', 'space', 'replication']

function adviseNextStep(
  { host, guest, node }: GuestMigrationOrRename,
  obstacles: readonly MigrationObstacle[],
): string {
  const restore = `restore  node: ${node}  in guests/${host}.yaml`
  if (obstacles.some(({ kind }) => kind === 'cluster'))
    return `${restore}, or back the guest up, restore it on ${guest.node} and remove it from ${node}`
  if (obstacles.every(({ kind }) => outsideTheLab.includes(kind)))
    return `fix the problem in Proxmox VE and deploy again, or ${restore}`
  return `${restore}, fix the problem in a separate deployment, then migrate the guest`
}

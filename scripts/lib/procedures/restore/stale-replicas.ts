/**
 * Renames the replicas of a lost guest. They share no snapshot with the restored disks, so replication would fail, and a
 * failover would start the guest with their data.
 */
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { indexCoManagedFiles } from '../../hosts/state/setting-drift.ts'
import type { RestoreOperation } from './restore-backup.ts'
import type { RestoreContext } from './restore-context.ts'
import type { LeftoverVolume } from './restore-volumes.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { runOrFail } from '../../hosts/command-runner.ts'

export async function planRenamingReplicas(
  { commands, clock, target }: Pick<RestoreContext, 'commands' | 'clock' | 'target'>,
  guest: OrderedGuest,
  leftovers: readonly LeftoverVolume[],
): Promise<readonly RestoreOperation[]> {
  const replicas = leftovers.filter(({ node }) => node !== guest.node)
  if (replicas.length === 0) return []
  const files = await readPmxcfsFiles(commands, guest.node, ['storage.cfg', 'replication.cfg'])
  const isReplicated =
    files.get('replication.cfg')?.includes(`local: ${guest.vmid}-`) === true ||
    [...indexCoManagedFiles(Object.values(target.hosts))].some(
      ([path, { entries }]) => isConfigOfGuest(path, guest.vmid) && entries?.['copies'] !== undefined,
    )
  const storages = parsePveSectionsById(files.get('storage.cfg') ?? '')
  const renames = replicas.flatMap(({ node, id }) => {
    const storage = storages.get(id.split(':')[0] ?? '')
    if (!isReplicated || storage?.type !== 'zfspool') return []
    const [pool, name] = [storage.get('pool'), id.split(/[:/]/).at(-1)]
    return [{ node, from: `${pool}/${name}`, to: `${pool}/quorate-rescued-${Math.floor(clock.now() / 1000)}-${name}` }]
  })
  if (renames.length === 0) return []
  const names = renames.map(({ node, to }) => `${to} on ${node}`).join(', ')
  return [
    {
      kind: 'rename-replicas',
      title: `keep its old replicas as ${names}`,
      done: `kept its old replicas as ${names}`,
      duration: typicalTime('hostCommands'),
      async run() {
        for (const { node, from, to } of renames) {
          await runOrFail(commands, node, ['zfs', 'rename', from, to], `renaming ${from}`)
          if (!/\/(vm|base)-[^/]+$/.test(from)) continue
          // A thick zvol would keep the space reserved that its new replica needs.
          const argv = ['zfs', 'set', 'refreservation=none', to]
          await runOrFail(commands, node, argv, `removing the reservation of ${to}`)
        }
      },
    },
  ]
}

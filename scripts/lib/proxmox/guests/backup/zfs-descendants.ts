/** Lists what Proxmox VE deletes with a ZFS volume, because it destroys the dataset recursively (pve-storage 9.1.7). */
import type { GuestConfigVolume } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { queryOrFail } from '../../../hosts/command-runner.ts'
import type { PveQueryRunner } from '../../pvesh.ts'
import type { StorageConfig } from '../../storages.ts'

/** Those of replication, templates, migrations and running backups, and of quorate's rescue. */
const temporarySnapshot = /^(?:__replicate_.*|__base__|__migration__|vzdump|quorate-boot-\d+)$/

/** Returns the child datasets and the snapshots, except those in `knownSnapshots` and those that hold no history. */
export async function listZfsDescendants(
  commands: PveQueryRunner,
  node: string,
  volumes: readonly GuestConfigVolume[],
  storages: StorageConfig,
  knownSnapshots: readonly string[],
): Promise<readonly string[]> {
  const datasets = volumes.flatMap(({ source, storage = '' }) => {
    const section = storages.get(storage)
    // The volume of a linked clone has that of its template in front.
    return section?.type === 'zfspool' ? [`${section.value('pool')}/${source.replace(/^.*[:/]/, '')}`] : []
  })
  if (datasets.length === 0) return []

  const argv = ['zfs', 'list', '-H', '-o', 'name', '-t', 'all', '-r', ...datasets]
  const names = (await queryOrFail(commands, node, argv, 'listing the ZFS snapshots')).split('\n')
  return names.filter((name) => {
    const [dataset = '', snapshot] = name.split('@')
    const isBookmark = name.includes('#')
    if (name === '' || isBookmark) return false
    if (!datasets.includes(dataset)) return snapshot === undefined
    return snapshot !== undefined && !temporarySnapshot.test(snapshot) && !knownSnapshots.includes(snapshot)
  })
}

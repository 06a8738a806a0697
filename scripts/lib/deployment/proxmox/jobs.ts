/** Queries the replication jobs and the backup jobs. */
import { splitPveListValue } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { queryPveList, type PveQueryRunner } from './pvesh.ts'

export interface PveReplicationJobStatus {
  /** For example "110-0". */
  readonly id: string
  readonly vmid: number
  readonly target: string
  readonly isDisabled: boolean
  readonly isBeingRemoved: boolean
  /** A running job holds the guest's migration lock. */
  readonly isRunning: boolean
  readonly isFailing: boolean
  /** The job has run, and its last run succeeded. */
  readonly hasReplica: boolean
}

export interface PveBackupJob {
  readonly storage: string
  readonly guests:
    | { readonly kind: 'pool'; readonly pool: string }
    | { readonly kind: 'all-except' | 'listed'; readonly vmids: readonly number[] }
}

/** Lists the jobs of the guests that are on the node. */
export async function listReplicationJobs(
  commands: PveQueryRunner,
  node: string,
): Promise<readonly PveReplicationJobStatus[]> {
  const rows = await queryPveList(commands, node, `/nodes/${node}/replication`)
  return rows.map(({ text, number, isSet }) => ({
    id: text('id'),
    vmid: number('guest'),
    target: text('target'),
    isDisabled: isSet('disable'),
    isBeingRemoved: text('remove_job') !== '',
    isRunning: text('pid') !== '',
    isFailing: number('fail_count') > 0,
    hasReplica: number('last_sync') > 0 && number('fail_count') === 0,
  }))
}

export async function listBackupJobs(commands: PveQueryRunner, node: string): Promise<readonly PveBackupJob[]> {
  const rows = await queryPveList(commands, node, '/cluster/backup')
  return rows.map(({ text, isSet }) => {
    const [kind, key] = isSet('all') ? (['all-except', 'exclude'] as const) : (['listed', 'vmid'] as const)
    const vmids = splitPveListValue(text(key)).map(Number)
    return {
      storage: text('storage') || 'local',
      guests: text('pool') === '' ? { kind, vmids } : { kind: 'pool', pool: text('pool') },
    }
  })
}

/** Queries the replication jobs and the backup jobs. */
import type { PveSection } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import { queryPveList, type PveQueryRunner } from './pvesh.ts'

export interface ReplicationStatus {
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

/** A job in jobs.cfg, or as the API lists it. */
export type PveBackupJob = Pick<PveSection, 'id' | 'value' | 'isSet'>

/** Lists the jobs of the guests that are on the node. */
export async function listReplicationJobs(
  commands: PveQueryRunner,
  node: string,
): Promise<readonly ReplicationStatus[]> {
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

/** Includes the disabled jobs, and those in the former file vzdump.cron. */
export async function listBackupJobs(commands: PveQueryRunner, node: string): Promise<readonly PveBackupJob[]> {
  const rows = await queryPveList(commands, node, '/cluster/backup')
  return rows.map(({ text, isSet }) => ({ id: text('id'), value: text, isSet }))
}

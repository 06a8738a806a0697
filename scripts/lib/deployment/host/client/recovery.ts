/** Records the recovery of lost guests, and configures restored ones. */
import type { OrderedGuest } from '../../../../../renderers/shared/model/ordered-guest.ts'
import { callHostScriptVerb } from '../protocol/call.ts'
import type { Session } from '../session.ts'

export const recoveryStates = ['missing', 'restoring', 'stopped', 'started', 'empty', 'done'] as const

export interface RecoveryRecord {
  /**
   * - missing: the guest is lost, and nothing of it has been restored.
   * - restoring: its disks may be partly written.
   * - stopped: the backup has been restored, but the guest must not run yet.
   * - started: it runs, and the next deployment brings it up to date.
   * - empty: it was created empty, and its backups could prune those of the lost guest.
   */
  readonly state: (typeof recoveryStates)[number]
  readonly isRebuild?: boolean
  /** The volume ID of the backup. */
  readonly backup?: string
  /** The state that HA had for the guest before it was set to "ignored". */
  readonly haState?: string
  /** Where the restore writes. Its own volumes are those with the VMID that are not among `others`. */
  readonly target?: { readonly node: string; readonly storages: readonly string[]; readonly others: readonly string[] }
}

export async function writeRecoveryRecords(
  session: Session,
  node: string,
  records: readonly (readonly [vmid: number, RecoveryRecord])[],
): Promise<void> {
  const input = records.map(([vmid, record]) => ['guest', String(vmid), JSON.stringify(record)])
  await callHostScriptVerb(session, node, 'recovery', { input, timeoutMs: 60_000 })
}

/** `settings` are "key: value" lines. The guest must be stopped. Growing its disks may take minutes. */
export async function configureRestoredGuest(
  session: Session,
  { node, tool, vmid }: Pick<OrderedGuest, 'node' | 'tool' | 'vmid'>,
  settings: readonly string[],
): Promise<void> {
  await callHostScriptVerb(session, node, 'configure', {
    args: [tool, vmid],
    input: [['set', ...settings]],
    timeoutMs: 1_000_000,
  })
}

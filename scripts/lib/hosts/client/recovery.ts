/** Records the recovery of lost guests, configures restored ones, and restores the files that they need. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { callVerb, encodeBase64 } from '../protocol/call.ts'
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
  /** When the guest was created empty, in seconds since 1970. Older backups are those of the lost guest. */
  readonly emptySince?: number
  /** HA had the guest, and ignores it until it has started. */
  readonly pausesHa?: boolean
  /** Where the restore writes. Its own volumes are those with the VMID that are not among `others`. */
  readonly target?: { readonly node: string; readonly storages: readonly string[]; readonly others: readonly string[] }
}

export async function writeRecoveryRecords(
  session: Session,
  node: string,
  records: readonly (readonly [vmid: number, RecoveryRecord])[],
): Promise<void> {
  const input = records.map(([vmid, record]) => ['guest', String(vmid), JSON.stringify(record)])
  await callVerb(session, node, 'recovery', { input, timeoutMs: 60_000 })
}

/** `settings` are "key: value" lines. The guest must be stopped. Growing its disks may take minutes. */
export async function configureRestoredGuest(
  session: Session,
  { node, tool, vmid }: Pick<OrderedGuest, 'node' | 'tool' | 'vmid'>,
  settings: readonly string[],
  movedNics: readonly string[],
): Promise<void> {
  const input = [settings, movedNics].map((lines) => ['set', ...lines])
  await callVerb(session, node, 'configure', { args: [tool, vmid], input, timeoutMs: 1_000_000 })
}

export interface ArchivedFile {
  readonly path: string
  /** Three octal digits. */
  readonly mode: string
  readonly content: Buffer
}

/** Writes the files and adds the storages that the node lacks. Returns their paths and descriptions. */
export async function addMissingNodeFiles(
  session: Session,
  node: string,
  files: readonly ArchivedFile[],
  storages: readonly { readonly id: string; readonly text: string }[],
): Promise<readonly string[]> {
  const input = [
    ...files.map(({ path, mode, content }) => ['file', path, mode, content.toString('base64') || '-']),
    ...storages.map(({ id, text }) => ['storage', id, '-', encodeBase64(text, 'latin1')]),
  ]
  const { added } = await callVerb(session, node, 'unarchive', { input, timeoutMs: 300_000 })
  return added.map(({ kind, name }) => (kind === 'file' ? name : `the storage ${name}`))
}

/** Formats the result of `quorate restore` and `quorate rebuild` for a terminal. */
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import { toRecoveryExitCode, type RecoveryOutcome } from '../../procedures/restore/recovery.ts'
import type { GuestRestoreOutcome } from '../../procedures/restore/restore-guests.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import { formatDurationLines } from './duration-text.ts'
import { formatAge } from './lab-state-text.ts'
import { formatFailure } from './error-text.ts'

interface RecoveryTextOptions {
  readonly command: 'restore' | 'rebuild'
  readonly apply: boolean
  /** In milliseconds. */
  readonly now: number
}

const headings: Readonly<Record<GuestRestoreOutcome['outcome'], string>> = {
  planned: 'would be restored',
  unchecked: 'would be restored; its backup can be checked only once its storages are online',
  restored: 'restored',
  'already-restored': 'brought back by an earlier run, and not restored again',
  empty: 'left to the deployment, which creates it empty',
  incomplete: 'restored, but stopped',
  failed: 'not done',
}

export function formatRecoveryOutcome(outcome: RecoveryOutcome, options: RecoveryTextOptions): string {
  const { guests, nodeFiles = [], otherBackups = [] } = outcome
  const lines = [
    ...nodeFiles,
    ...(nodeFiles.some((line) => line.includes('firewall/cluster.fw'))
      ? ["Proxmox VE's firewall returns disabled; check its rules, and enable it under Datacenter, Firewall, Options"]
      : []),
    ...guests.flatMap((guest) => formatGuest(guest, options)),
    ...(otherBackups.length === 0
      ? []
      : ['backups of guests that the lab does not have; restore them in the web interface after the rebuild:']),
    ...otherBackups.map((volume) => `  ${volume}`),
    ...formatDurationLines(outcome.estimate),
    summarize(outcome, options),
  ]
  return `\n${lines.map(sanitizeForDisplay).join('\n')}\n`
}

function formatGuest(
  { guest, vmid, outcome, backup, space, lacks, operations, failure }: GuestRestoreOutcome,
  { apply, now }: RecoveryTextOptions,
): readonly string[] {
  const row = (label: string, text: string) => `  ${label.padEnd(6)}  ${text}`
  const shown = operations.filter((operation) => !apply || operation.outcome === 'done').map(({ title }) => title)
  return [
    `${guest} (${vmid}): ${headings[outcome]}`,
    ...(backup === null
      ? []
      : [
          row(
            'backup',
            `${backup.volume}, ${formatAge(now - Date.parse(backup.createdAt))} old, ${formatGibibytes(backup.sizeBytes)}`,
          ),
        ]),
    ...(apply ? [] : space).map(({ storage, neededBytes, freeBytes }) =>
      row('space', `up to ${formatGibibytes(neededBytes)} on ${storage}, which has ${formatGibibytes(freeBytes)} free`),
    ),
    ...(failure === null ? lacks.map((gap) => row('lacks', gap)) : []),
    ...(shown.length === 0 ? [] : [row(apply ? 'done' : 'plan', shown.join('; '))]),
    ...(!apply && lacks.length > 0 ? [row('note', `it starts only with --accept-incomplete ${guest}`)] : []),
    ...(failure === null ? [] : formatFailure(`error: ${failure.what}`, failure)).map((line) => `  ${line}`),
  ]
}

function summarize(outcome: RecoveryOutcome, { command, apply }: RecoveryTextOptions): string {
  const isComplete = toRecoveryExitCode(outcome) === 0
  if (!apply && !isComplete) return `nothing was changed; fix the errors above, and run "quorate ${command}" again`
  if (!apply)
    return `nothing was changed; to restore the guests and deploy the lab, add ${command === 'rebuild' ? '--off-for-good ' : ''}--apply`
  if (isComplete) return `the ${command} is complete`
  const hasGuests = outcome.guests.length > 0 && outcome.guests.every(({ failure }) => failure === null)
  return hasGuests
    ? 'the guests are back, but may lack files, HA and backup jobs; follow the advice of the deployment above'
    : `the ${command} is not complete; fix the errors above, and run the same command again`
}

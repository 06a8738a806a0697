/** Formats the result of `quorate restore` and `quorate rebuild` for a terminal. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { toRecoveryExitCode, type RecoveryOutcome } from '../../procedures/restore/recovery.ts'
import type { GuestRestoreOutcome } from '../../deploy/restore/restore-guests.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import { formatDurationLines } from './duration-text.ts'
import { formatAge } from './lab-state-text.ts'
import { formatFailureWithCause } from './error-text.ts'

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
  const lines = [...nodeFiles]
  if (nodeFiles.some((line) => line.includes('firewall/cluster.fw')))
    lines.push(
      "Proxmox VE's firewall returns disabled; check its rules, and enable it under Datacenter, Firewall, Options",
    )
  for (const guest of guests) lines.push(...formatGuest(guest, options))
  if (otherBackups.length > 0)
    lines.push('backups of guests that the lab does not have; restore them in the web interface after the rebuild:')
  for (const volume of otherBackups) lines.push(`  ${volume}`)
  lines.push(...formatDurationLines(outcome.estimate), summarize(outcome, options))
  return `\n${lines.map(sanitizeForDisplay).join('\n')}\n`
}

function formatGuest(restore: GuestRestoreOutcome, { apply, now }: RecoveryTextOptions): readonly string[] {
  const { guest, vmid, outcome, backup, space, lacks, operations, failure } = restore
  const lines = [`${guest} (${vmid}): ${headings[outcome]}`]
  const add = (label: string, text: string) => lines.push(`  ${label.padEnd(6)}  ${text}`)
  if (backup !== null) {
    const age = formatAge(now - Date.parse(backup.createdAt))
    add('backup', `${backup.volume}, ${age} old, ${formatGibibytes(backup.sizeBytes)}`)
  }
  for (const { storage, neededBytes, freeBytes } of apply ? [] : space)
    add('space', `up to ${formatGibibytes(neededBytes)} on ${storage}, which has ${formatGibibytes(freeBytes)} free`)
  if (failure === null) for (const gap of lacks) add('lacks', gap)
  const shown = operations.filter((operation) => !apply || operation.outcome === 'done').map(({ title }) => title)
  if (shown.length > 0) add(apply ? 'done' : 'plan', shown.join('; '))
  const tolerated = operations.filter((operation) => failure === null && operation.outcome === 'failed')
  for (const { title } of tolerated) add('failed', title)
  if (!apply && lacks.length > 0) add('note', `it starts only with --accept-incomplete ${guest}`)
  if (failure !== null) for (const line of formatFailureWithCause('error: ', failure)) lines.push(`  ${line}`)
  return lines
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

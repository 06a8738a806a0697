/** Formats the plan or the result of `quorate maintenance` for a terminal. */
import type { SecondFailure } from '../../analysis/second-failures.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { MaintenanceAction, MaintenanceOutcome } from '../../procedures/maintenance/run-maintenance.ts'
import { alignPairs } from '../lists.ts'
import { formatDurationLines } from './duration-text.ts'
import { formatFurtherRefusals } from './error-text.ts'

/** The document that --json prints. */
export interface MaintenanceReport extends MaintenanceOutcome {
  readonly format: 1
  readonly lab: string
  readonly node: string
  readonly action: MaintenanceAction
  readonly apply: boolean
  readonly secondFailures: readonly SecondFailure[]
  /** The nodes that would not learn of a power failure while this one is off. */
  readonly withoutUps: readonly string[]
}

const outcomeLabels = { 'not-started': 'not started', 'nothing-to-do': 'nothing to do', done: 'done', failed: 'failed' }

export function formatMaintenanceReport(report: MaintenanceReport): string {
  const { action, apply, refusals, failure, alertsHeldUntil } = report
  const rows: [string, string][] = []
  for (const { subject, title, routine, outcome, result } of report.operations) {
    if (routine === true && outcome !== 'done' && outcome !== 'failed') continue
    rows.push([subject, apply ? `${result ?? title}: ${outcomeLabels[outcome]}` : title])
  }
  const lines = alignPairs(rows)
  if (action === 'start' && alertsHeldUntil !== null) lines.push(...formatConsequences(report, alertsHeldUntil))
  lines.push(...formatFurtherRefusals(refusals), ...formatDurationLines(report.estimate))
  if (failure === null) lines.push(formatConclusion(report))
  return [...lines, ''].map(sanitizeForDisplay).join('\n')
}

function formatConsequences(report: MaintenanceReport, heldUntil: string): readonly string[] {
  const { node, down, secondFailures } = report
  return [
    down.length === 0 ? 'no guest is down during the maintenance' : `down during the maintenance: ${down.join(', ')}`,
    ...secondFailures.map(formatSecondFailure),
    ...listMaintenanceWarnings(report).map((warning) => `warning: ${warning}`),
    `alerts about ${node} are held back until ${formatUtcMinute(heldUntil)}`,
  ]
}

export function listMaintenanceWarnings({ node, withoutUps }: MaintenanceReport): readonly string[] {
  if (withoutUps.length === 0) return []
  return [
    `${node} has the UPS's cable, so while it is off, a power failure does not shut down ${withoutUps.join(', ')}`,
  ]
}

function formatSecondFailure({ node, outages, pauses, resets }: SecondFailure): string {
  const costs = outages.length === 0 ? [] : [`outage of ${outages.join(', ')}`]
  if (pauses.length > 0) costs.push(`short outage of ${pauses.join(', ')}`)
  for (const name of resets) costs.push(`HA's watchdog resets ${name}`)
  return `if ${node} fails meanwhile: ${costs.join('; ') || 'nothing else stops working'}`
}

function formatConclusion({ node, action, apply, operations }: MaintenanceReport): string {
  if (!apply && operations.length > 0) return `add --apply to ${action} the maintenance of ${node}`
  if (action === 'start') return `${node} is in maintenance, and safe to power off`
  return operations.length === 0
    ? `${node} is not in maintenance, so there is nothing to do`
    : `the maintenance of ${node} has ended; run "quorate deploy --apply" if the lab has changed meanwhile`
}

/** `time` is in ISO 8601. */
export function formatUtcMinute(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`
}

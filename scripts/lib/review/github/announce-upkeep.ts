/** Reports updates on GitHub, in one issue that stays open while any are pending. */
import type { HostUpdatePlan } from '../../procedures/upkeep/plan-updates.ts'
import type { RollingUpdateOutcome } from '../../procedures/upkeep/rolling-update.ts'
import { truncatedSpan } from '../markdown/markdown.ts'
import { truncatedTable } from '../markdown/size-limits.ts'
import {
  summarizeHostPackageUpdate,
  formatPackageUpdates,
  formatHostUpdateNotes,
  formatPastWindow,
} from '../text/upkeep-text.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { joinSummary, updateTrackingIssue, type ReportTarget } from './tracking-issue.ts'
import { shortenFailure } from '../text/failure-wording.ts'

const installAdvice = 'Run `npx --no-install quorate upkeep --apply` to install the updates, one host at a time.'
const scheduleAdvice =
  'GitHub can start scheduled runs hours late. If that happens again, lengthen or move `upkeep.window`, and run `npx --no-install quorate upgrade`.'

/** GitHub-flavoured Markdown, ending with a newline. `run` is the URL of the workflow run, and must be safe to link. */
export function rollingUpdateSummaryMarkdown(outcome: RollingUpdateOutcome, run: string | null): string {
  const { hosts, failure, missedWindow } = outcome
  const window = missedWindow === undefined ? null : formatPastWindow(missedWindow)
  if (window !== null && hosts.length === 0) {
    const reason = `The run started after the window (${window}), so it contacted no host. ${scheduleAdvice}`
    return joinSummary(['### ⚠️ The maintenance window was missed', reason, installAdvice], run)
  }

  const due = hosts.filter(hasPendingWork)
  const cell = (lines: readonly string[]) => (lines.length === 0 ? '–' : truncatedSpan(lines.join('; '), 1500))
  const rows = due.map((update) => [
    truncatedSpan(update.host, 80),
    summarizeHostPackageUpdate(update),
    cell(formatPackageUpdates(update)),
    cell(formatHostUpdateNotes(update)),
  ])
  const title = failure ? '❌ Updates need manual action' : `Updates are pending on ${pluralize(due.length, 'host')}`
  const words = failure && shortenFailure(failure)
  const reasons = words ? [words.what, words.now, words.next].map((text) => truncatedSpan(text, 1500)) : []
  const table = truncatedTable(['host', 'state', 'packages', 'notes'], rows, 40_000, 'host', 'in the artifact "upkeep"')
  if (window !== null) {
    const causes = 'Either `QUORATE_UPKEEP` is not `true`, or the scheduled runs failed or missed the window.'
    reasons.push(`**No update ran in the last maintenance window** (${window}). ${causes}`, scheduleAdvice)
  }
  return joinSummary([`### ${title}`, ...reasons, table, installAdvice], run)
}

/** Opens, updates or closes the issue, and returns a line that says which. */
export async function updateUpkeepIssue(
  outcome: RollingUpdateOutcome,
  run: string | null,
  target: ReportTarget,
): Promise<string> {
  const { lab, hosts, failure, missedWindow } = outcome
  const isOutsideWindow = hosts.length === 0 && failure === null
  if (isOutsideWindow && missedWindow === undefined) return 'no host was checked'

  const stateOfHosts = failure === null && !hosts.some(hasPendingWork) ? 'resolved' : 'unresolved'
  const line = await updateTrackingIssue(target, {
    lab,
    topic: 'upkeep',
    state: isOutsideWindow ? 'waiting' : stateOfHosts,
    title: `Updates for the hosts of ${lab}`,
    summary: rollingUpdateSummaryMarkdown(outcome, run),
    closingComment: 'All hosts are up to date.\n',
  })
  return line ?? 'all hosts are up to date'
}

function hasPendingWork({ state, restart, notes, held, keptConfigs, failedKernel }: HostUpdatePlan): boolean {
  const needsAttention = (held ?? keptConfigs ?? failedKernel) !== undefined || restart.length + notes.length > 0
  return needsAttention || (state !== 'up-to-date' && state !== 'updated')
}

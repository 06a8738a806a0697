/** Reports updates on GitHub, in one issue that stays open while any are pending. */
import type { HostUpdatePlan } from '../../procedures/upkeep/plan-updates.ts'
import type { RollingUpdateOutcome } from '../../procedures/upkeep/rolling-update.ts'
import { truncatedSpan } from '../markdown/markdown.ts'
import { truncatedTable } from '../markdown/size-limits.ts'
import { summarizeHostPackageUpdate, formatPackageUpdates, formatHostUpdateNotes } from '../text/upkeep-text.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { joinSummary, updateTrackingIssue, type ReportTarget } from './tracking-issue.ts'

/** GitHub-flavoured Markdown, ending with a newline. `run` is the URL of the workflow run, and must be safe to link. */
export function rollingUpdateSummaryMarkdown({ hosts, failure }: RollingUpdateOutcome, run: string | null): string {
  const due = hosts.filter(hasPendingWork)
  const cell = (lines: readonly string[]) => (lines.length === 0 ? '–' : truncatedSpan(lines.join('; '), 1500))
  const rows = due.map((update) => [
    truncatedSpan(update.host, 80),
    summarizeHostPackageUpdate(update),
    cell(formatPackageUpdates(update)),
    cell(formatHostUpdateNotes(update)),
  ])
  const title = failure ? '❌ Updates need manual action' : `Updates are pending on ${pluralize(due.length, 'host')}`
  const reasons = failure ? [failure.what, failure.now, failure.next].map((text) => truncatedSpan(text, 1500)) : []
  const table = truncatedTable(['host', 'state', 'packages', 'notes'], rows, 40_000, 'host', 'in the artifact "upkeep"')
  const advice = 'Run `npx --no-install quorate upkeep --apply` to install the updates, one host at a time.'
  return joinSummary([`### ${title}`, ...reasons, table, advice], run)
}

/** Opens, updates or closes the issue, and returns a line that says which. */
export async function updateUpkeepIssue(
  outcome: RollingUpdateOutcome,
  run: string | null,
  target: ReportTarget,
): Promise<string> {
  const { lab, hosts, failure } = outcome
  if (hosts.length === 0 && failure === null) return 'no host was checked'
  const line = await updateTrackingIssue(target, {
    lab,
    topic: 'upkeep',
    state: failure === null && !hosts.some(hasPendingWork) ? 'resolved' : 'unresolved',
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

/** Reports updates on GitHub, in one issue that stays open while any are pending. */
import type { HostUpdatePlan } from '../../procedures/upkeep/plan-updates.ts'
import type { RollingUpdateOutcome } from '../../procedures/upkeep/rolling-update.ts'
import { truncatedMarkdownCodeSpan } from '../markdown/markdown.ts'
import { truncatedMarkdownTable } from '../markdown/outcome-markdown.ts'
import { summarizeHostPackageUpdate, formatPackageUpdates, formatHostUpdateNotes } from '../text/upkeep-text.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { GitHubReportTarget } from './announce-deployment.ts'
import { buildHiddenCommentMarker } from './comment-marker.ts'
import { closeIssue, createOrUpdateTrackingIssue, findOpenTrackingIssue } from './tracking-issue.ts'

/** GitHub-flavoured Markdown, ending with a newline. `run` is the URL of the workflow run, and must be safe to link. */
export function rollingUpdateSummaryMarkdown({ hosts, failure }: RollingUpdateOutcome, run: string | null): string {
  const due = hosts.filter(hasPendingWork)
  const cell = (lines: readonly string[]) =>
    lines.length === 0 ? '–' : truncatedMarkdownCodeSpan(lines.join('; '), 1500)
  const rows = due.map((update) => [
    truncatedMarkdownCodeSpan(update.host, 80),
    summarizeHostPackageUpdate(update),
    cell(formatPackageUpdates(update)),
    cell(formatHostUpdateNotes(update)),
  ])
  const blocks = [
    failure === null
      ? `### Updates are pending on ${pluralize(due.length, 'host')}`
      : '### ❌ Updates need manual action',
    ...(failure === null
      ? []
      : [failure.what, failure.now, failure.next].map((text) => truncatedMarkdownCodeSpan(text, 1500))),
    rows.length === 0
      ? ''
      : truncatedMarkdownTable(
          ['host', 'state', 'packages', 'notes'],
          rows,
          40_000,
          'host',
          'in the artifact "upkeep"',
        ),
    'Run `npx --no-install quorate upkeep --apply` to install the updates, one host at a time.',
    run === null ? '' : `See the [workflow run](${run}) for the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

/** Opens, updates or closes the issue, and returns a line that says which. */
export async function reportUpdatesInGitHubIssue(
  outcome: RollingUpdateOutcome,
  run: string | null,
  { github, repository, author }: GitHubReportTarget,
): Promise<string> {
  const { lab, hosts, failure } = outcome
  if (hosts.length === 0 && failure === null) return 'no host was checked'
  const before = await findOpenTrackingIssue(github, { repository, author, lab, topic: 'upkeep' })
  if (failure === null && !hosts.some(hasPendingWork)) {
    if (before === null) return 'all hosts are up to date'
    await closeIssue(github, repository, before, 'All hosts are up to date.\n')
    return `issue ${before.number} was closed`
  }
  const body = `${buildHiddenCommentMarker(lab, before?.body ?? null, 'upkeep')}\n${rollingUpdateSummaryMarkdown(outcome, run)}`
  const { action, number } = await createOrUpdateTrackingIssue(github, repository, before, {
    title: `Updates for the hosts of ${lab}`,
    body,
  })
  return `issue ${number} was ${action}`
}

function hasPendingWork({ state, restart, notes, held, keptConfigs, failedKernel }: HostUpdatePlan): boolean {
  const needsAttention = (held ?? keptConfigs ?? failedKernel) !== undefined || restart.length + notes.length > 0
  return needsAttention || (state !== 'up-to-date' && state !== 'updated')
}

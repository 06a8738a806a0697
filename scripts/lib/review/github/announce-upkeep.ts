/** Reports updates on GitHub, in one issue that stays open while any are pending. */
import type { HostUpdatePlan } from '../../deployment/upkeep/plan-updates.ts'
import type { UpkeepOutcome } from '../../deployment/upkeep/rolling-update.ts'
import { truncatedCodeSpan } from '../markdown/markdown.ts'
import { truncatedMarkdownTable } from '../markdown/outcome-markdown.ts'
import { summarizeHostUpdate, formatPackageUpdates, formatHostUpdateNotes } from '../text/upkeep-text.ts'
import type { GitHubReportTarget } from './announce-deployment.ts'
import { commentMarker } from './comment-marker.ts'
import { closeIssue, createOrUpdateIssue, findOpenIssue } from './tracking-issue.ts'
import { pluralize } from '../../plural.ts'

/** GitHub-flavoured Markdown, ending with a newline. `run` is the URL of the workflow run, and must be safe to link. */
export function upkeepSummaryMarkdown({ hosts, failure }: UpkeepOutcome, run: string | null): string {
  const due = hosts.filter(hasPendingWork)
  const cell = (lines: readonly string[]) => (lines.length === 0 ? '–' : truncatedCodeSpan(lines.join('; '), 1500))
  const rows = due.map((update) => [
    truncatedCodeSpan(update.host, 80),
    summarizeHostUpdate(update),
    cell(formatPackageUpdates(update)),
    cell(formatHostUpdateNotes(update)),
  ])
  const blocks = [
    failure === null
      ? `### Updates are pending on ${pluralize(due.length, 'host')}`
      : '### ❌ Updates need manual action',
    ...(failure === null ? [] : [failure.what, failure.now, failure.next].map((text) => truncatedCodeSpan(text, 1500))),
    rows.length === 0
      ? ''
      : truncatedMarkdownTable(
          ['host', 'state', 'packages', 'notes'],
          rows,
          40_000,
          'host',
          'in the artifact "upkeep"',
        ),
    'Run `npx quorate upkeep --apply` to install the updates, one host at a time.',
    run === null ? '' : `See the [workflow run](${run}) for the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

/** Opens, updates or closes the issue, and returns a line that says which. */
export async function announceUpkeep(
  outcome: UpkeepOutcome,
  run: string | null,
  { github, repository, author }: GitHubReportTarget,
): Promise<string> {
  const { lab, hosts, failure } = outcome
  if (hosts.length === 0 && failure === null) return 'no host was checked'
  const before = await findOpenIssue(github, { repository, author, lab, about: 'upkeep' })
  if (failure === null && !hosts.some(hasPendingWork)) {
    if (before === null) return 'all hosts are up to date'
    await closeIssue(github, repository, before, 'All hosts are up to date.\n')
    return `issue ${before.number} was closed`
  }
  const body = `${commentMarker(lab, before?.body ?? null, 'upkeep')}\n${upkeepSummaryMarkdown(outcome, run)}`
  const { action, number } = await createOrUpdateIssue(github, repository, before, {
    title: `Updates for the hosts of ${lab}`,
    body,
  })
  return `issue ${number} was ${action}`
}

function hasPendingWork({ state, restart, notes, held, keptConfigs, failedKernel }: HostUpdatePlan): boolean {
  const needsPerson = (held ?? keptConfigs ?? failedKernel) !== undefined || restart.length + notes.length > 0
  return needsPerson || (state !== 'up-to-date' && state !== 'updated')
}

/** What people are told of updates on GitHub: one issue while any are pending. */
import type { Turn } from '../../deployment/upkeep/plan.ts'
import type { UpkeepOutcome } from '../../deployment/upkeep/upkeep.ts'
import { shortCode } from '../markdown/markdown.ts'
import { tableWithin } from '../markdown/outcome-markdown.ts'
import { headOf, packageLines, remarksOn } from '../text/upkeep-text.ts'
import type { Audience } from './announce-deployment.ts'
import { markerFor } from './comment-marker.ts'
import { closeIssue, keepIssue, openIssue } from './own-issue.ts'
import { plural } from '../../plural.ts'

/** GitHub-flavoured Markdown; ends with a newline. `run`: the address of the run, which may be linked. */
export function upkeepSummary({ hosts, failure }: UpkeepOutcome, run: string | null): string {
  const due = hosts.filter(isDue)
  const cell = (lines: readonly string[]) => (lines.length === 0 ? '–' : shortCode(lines.join('; '), 1500))
  const rows = due.map((turn) => [
    shortCode(turn.host, 80),
    headOf(turn),
    cell(packageLines(turn)),
    cell(remarksOn(turn)),
  ])
  const blocks = [
    failure === null ? `### Updates are pending on ${plural(due.length, 'host')}` : '### ❌ Updates need a person',
    ...(failure === null ? [] : [failure.what, failure.now, failure.next].map((text) => shortCode(text, 1500))),
    rows.length === 0
      ? ''
      : tableWithin(['host', 'state', 'packages', 'notes'], rows, 40_000, 'host', 'in the artifact "upkeep"'),
    '`npx quorate upkeep --apply` brings them, one host at a time.',
    run === null ? '' : `[Its run](${run}) has the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

/** Opens, updates or closes the issue; what was done, in a line. */
export async function announceUpkeep(
  outcome: UpkeepOutcome,
  run: string | null,
  { github, repository, author }: Audience,
): Promise<string> {
  const { lab, hosts, failure } = outcome
  if (hosts.length === 0 && failure === null) return 'no host was asked'
  const before = await openIssue(github, { repository, author, lab, about: 'upkeep' })
  if (failure === null && !hosts.some(isDue)) {
    if (before === null) return 'all hosts are up to date'
    await closeIssue(github, repository, before, 'All hosts are up to date.\n')
    return `issue ${before.number} is closed`
  }
  const body = `${markerFor(lab, before?.body ?? null, 'upkeep')}\n${upkeepSummary(outcome, run)}`
  const { action, number } = await keepIssue(github, repository, before, {
    title: `Updates for the hosts of ${lab}`,
    body,
  })
  return `issue ${number} is ${action}`
}

function isDue({ state, restart, notes, held, keptConfigs, failedKernel }: Turn): boolean {
  const needsPerson = (held ?? keptConfigs ?? failedKernel) !== undefined || restart.length + notes.length > 0
  return needsPerson || (state !== 'up-to-date' && state !== 'updated')
}

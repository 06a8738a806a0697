/** What someone can do on GitHub about the applications that a deployment has left out. Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { DeployOutcome, LeftOutApplication } from '../../engine/outcome.ts'
import { codeSpan, truncatedSpan } from '../markdown/markdown.ts'
import { shortHash } from '../text/deployed-commit-text.ts'
import { manualRunMarkdown } from './manual-run.ts'

/** The summary has a size limit, and the artifact has them all. */
const maxApplications = 10

/** Returns Markdown list items. `repository` is "https://github.com/owner/name", and must be safe to link. */
export function listLeftOutSteps({ leftOut = [], commit }: DeployOutcome, repository: string | null): string[] {
  const byName = [...Map.groupBy(leftOut, ({ application }) => application)]
  const steps = byName.slice(0, maxApplications).map(([name, entries]) => describeRevert(name, entries, repository))
  if (byName.length > maxApplications) steps.push(`Revert: ${byName.length - maxApplications} more are left out`)

  if (leftOut.some(({ reason }) => reason === 'held'))
    steps.push(
      'Retry: every run tries a held application again, so choose "Re-run all jobs" once the cause is resolved',
    )
  if (commit !== null && leftOut.some(({ reason }) => reason !== 'held'))
    steps.push(`Retry: if the cause was outside the lab, ${manualRunMarkdown({ at: shortHash(commit) })}`)
  return steps
}

/** Each hash once, in the order in which to revert them. */
export function listCommitsToRevert({ leftOut = [] }: DeployOutcome): readonly string[] {
  return unique(leftOut.flatMap(({ revert = [] }) => revert.map(({ commit }) => shortHash(commit))))
}

function describeRevert(name: string, entries: readonly LeftOutApplication[], repository: string | null): string {
  const application = truncatedSpan(name, 100)
  const commits = new Map(entries.flatMap(({ revert = [] }) => revert.map((each) => [each.commit, each.subject])))
  if (commits.size === 0) return `Revert: the commit that has changed ${application}, or merge a correction`

  const named = [...commits].slice(0, 5).map(([commit, subject]) => {
    const hash = codeSpan(shortHash(commit))
    return `${repository === null ? hash : `[${hash}](${repository}/commit/${commit})`} ${truncatedSpan(subject, 80)}`
  })
  const verb = inflect(named, 'has', 'have')
  return `Revert: ${named.join(' and then ')}, which ${verb} changed ${application}, or merge a correction`
}

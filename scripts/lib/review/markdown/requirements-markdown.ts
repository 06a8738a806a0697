/** Summarizes the lab's requirements in one line of a pull request comment. */
import { joinBlocksWithinLimit, formatOmissionNote } from './size-limits.ts'
import { truncatedCodeSpan } from './markdown.ts'
import { formatMustsMet, type RequirementReport } from '../text/requirements-text.ts'

/**
 * Shows how many "must" requirements hold, and lists the unmet ones. The reasons appear under the problems. At most
 * `maxChars` characters, and empty if there are no requirements.
 */
export function requirementsSection(
  reports: readonly RequirementReport[],
  maxChars: number,
  artifactHint: string,
): string {
  if (reports.length === 0) return ''
  const unmet = reports.filter(({ priority, kept }) => !kept && priority !== 'could')
  const blocks = [`**Requirements** ${formatMustsMet(reports)}`, ...unmet.map(formatUnmet)]
  return joinBlocksWithinLimit(
    blocks,
    maxChars,
    (from) => formatOmissionNote(blocks.length - from, 'requirement', artifactHint),
    ' · ',
  )
}

function formatUnmet({ priority, text }: RequirementReport): string {
  return `${priority === 'must' ? '❌' : '⚠️'} ${priority === 'wont' ? "won't" : priority}: ${truncatedCodeSpan(text, 200)}`
}

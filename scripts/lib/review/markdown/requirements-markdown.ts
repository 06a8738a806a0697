/** Summarizes the lab's requirements in one line of a pull request comment. */
import { joinTextBlocksWithinLimit, formatTruncationNote } from './size-limits.ts'
import { truncatedMarkdownCodeSpan } from './markdown.ts'
import { formatMandatoryRequirementsMet, type AvailabilityRequirementReport } from '../text/requirements-text.ts'

/**
 * Shows how many "must" requirements hold, and lists the unmet ones. The reasons appear under the problems. At most
 * `maxChars` characters, and empty if there are no requirements.
 */
export function labRequirementsMarkdownSection(
  reports: readonly AvailabilityRequirementReport[],
  maxChars: number,
  artifactHint: string,
): string {
  if (reports.length === 0) return ''
  const unmet = reports.filter(({ priority, kept }) => !kept && priority !== 'could')
  const blocks = [`**Requirements** ${formatMandatoryRequirementsMet(reports)}`, ...unmet.map(formatUnmet)]
  return joinTextBlocksWithinLimit(
    blocks,
    maxChars,
    (from) => formatTruncationNote(blocks.length - from, 'requirement', artifactHint),
    ' · ',
  )
}

function formatUnmet({ priority, text }: AvailabilityRequirementReport): string {
  return `${priority === 'must' ? '❌' : '⚠️'} ${priority === 'wont' ? "won't" : priority}: ${truncatedMarkdownCodeSpan(text, 200)}`
}

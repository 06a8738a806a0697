/** Describes what a deployment has broken. */
import { pluralize } from '../../../../renderers/shared/words.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { Breakage, DeployOutcome } from '../../engine/outcome.ts'
import { textSection } from '../lists.ts'
import { formatFailure } from './error-text.ts'

/** The last lines of a run. Empty if it has broken nothing. */
export function formatBreakages(outcome: DeployOutcome): string {
  return textSection(`warning: ${summarizeBreakages(outcome.broken ?? [])} during this run`, listBreakageLines(outcome))
}

/** For example "1 backend and 2 guests stopped answering". Contains no untrusted text. */
export function summarizeBreakages(broken: readonly Breakage[]): string {
  const counts = (['backend', 'guest'] as const).flatMap((kind) => {
    const names = new Set(broken.filter((each) => each.kind === kind).map(({ name }) => name))
    return names.size === 0 ? [] : [pluralize(names.size, kind)]
  })
  return `${counts.join(' and ')} stopped answering`
}

/** After a failure, that failure says what state the hosts are in. */
export function listBreakageLines({ broken = [], failure }: DeployOutcome): readonly string[] {
  const lines = broken.flatMap(({ what, next }) => formatFailure(sanitizeForDisplay(what), { next }))
  if (lines.length === 0 || failure !== null) return lines
  return [...lines, 'The change stays deployed. If you did not intend this, revert or correct it, and deploy again.']
}

/** Describes what does not work at the end of a deployment. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { DeployOutcome } from '../../engine/outcome.ts'
import { formatFailure } from './error-text.ts'

/** Does not repeat the advice that the run's failure has given. */
export function listBreakageLines({ broken = [], failure }: DeployOutcome): readonly string[] {
  return broken.flatMap(({ what, next }) =>
    formatFailure(sanitizeForDisplay(what), failure?.next.includes(next) === true ? {} : { next }),
  )
}

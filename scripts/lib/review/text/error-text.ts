/** The one layout in which a terminal shows a failure. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { Failure } from '../../failure.ts'
import { shortenFailure, type FailureWords } from './failure-wording.ts'

interface FailureRows extends Partial<Pick<Failure, 'where' | 'now' | 'next'>> {
  /** The cause, if the headline does not state it. */
  readonly why?: string
  /** Commands that show the hosts' logs. */
  readonly logs?: readonly string[]
}

/** Returns the lines, without control characters. The headline and `next` may each have several lines. */
export function formatFailure(headline: string, { why, where, now, logs, next }: FailureRows): readonly string[] {
  const lines = headline.replaceAll(/\r?\n/g, '\n        ').split('\n')
  for (const [label, text = []] of Object.entries({ why, where, now, logs, next: next?.split('\n') }))
    lines.push(...[text].flat().map((line, index) => `  ${(index === 0 ? label : '').padEnd(5)} ${line}`))
  return lines.map(sanitizeForDisplay)
}

/** For a failure whose cause is its headline, after `prefix`. */
export function formatFailureWithCause(prefix: string, failure: FailureWords): readonly string[] {
  const words = shortenFailure(failure)
  return formatFailure(`${prefix}${words.what}`, words)
}

/** The first refusal is left out, because it is the error of the run. */
export function formatFurtherRefusals(refusals: readonly Failure[]): readonly string[] {
  return refusals
    .slice(1)
    .map(shortenFailure)
    .flatMap(({ what, where, next }) => formatFailure('also refused:', { why: what, where, next }))
}

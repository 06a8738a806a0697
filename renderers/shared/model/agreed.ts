/** What several places say of one thing. */
import type { Disagreement, Spot } from './reader.ts'

export interface Claim<T> {
  readonly at: Spot
  readonly value: T
}

/** The first place's word. Where another one says something else, both are kept to be shown: nobody is outvoted. Undefined without any claim. */
export function agreed<T extends string | number | null>(
  what: string,
  claims: readonly Claim<T>[],
  disagreements: Disagreement[],
): T | undefined {
  const [first] = claims
  if (first === undefined) return undefined
  const others = claims.filter(
    ({ value }, index) => value !== first.value && claims.findIndex((one) => one.value === value) === index,
  )
  if (others.length > 0) {
    const places = [first, ...others].map(({ at, value }) => ({ at, says: value === null ? 'nothing' : String(value) }))
    disagreements.push({ what, places })
  }
  return first.value
}

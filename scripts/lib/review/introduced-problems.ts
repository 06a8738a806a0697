/** Separates the problems that a change introduces from the warnings that the lab already had. Pure. */
import type { Problem } from '../definition/problem.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'

/** Without its line, which moves with other edits. */
export type KnownWarning = Pick<Problem, 'rule' | 'file' | 'message'>

export function splitProblemsByAge(
  problems: readonly Problem[],
  baseWarnings: readonly KnownWarning[] = [],
): Readonly<Record<'introduced' | 'older', readonly Problem[]>> {
  // A warning about all HA guests is reported at the first one, which a new guest can replace.
  const toKey = ({ rule, file, message }: KnownWarning) =>
    JSON.stringify([rule, file.replace(/(?<=guests\/)[^/]*$/, ''), message])
  const known = groupByKey(baseWarnings, toKey)
  const warnings = groupByKey(
    problems.filter(({ severity }) => severity === 'warning'),
    toKey,
  )
  const preexisting = new Set(
    [...warnings].flatMap(([key, duplicates]) => duplicates.slice(0, known.get(key)?.length ?? 0)),
  )
  return { introduced: problems.filter((each) => !preexisting.has(each)), older: [...preexisting] }
}

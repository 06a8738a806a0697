/** How a run ends if something does not work after it. Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { requireAdminCheck } from '../../engine/exit-code.ts'
import type { Breakage, RunFailure } from '../../engine/outcome.ts'
import type { Failure } from '../../failure.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'

/** One cause can break many things. */
const maxNamedBreakages = 3

/** Only something that worked before is a reason to roll back. */
export function hasStoppedWorking(broken: readonly Breakage[]): boolean {
  return broken.some(({ isNew }) => isNew !== true)
}

/** The failure of a run whose steps are about to be rolled back. The rollback adds its result, and may raise the exit code. */
export function failAfterLastStep(broken: readonly Breakage[]): RunFailure {
  const stopped = broken.filter(({ isNew }) => isNew !== true)
  const failure = describeBreakages(stopped, 'it worked before this run')
  const slow =
    'if it only needs longer to start, allow for that with withinSeconds in a probe of its item, or raise timeoutFactor'
  const down = stopped.filter(({ state }) => state === 'down')
  const mayBeSlow = down.some(
    ({ kind, name }) => kind === 'backend' || (kind === 'probe' && parseApplicationPartId(name) === null),
  )
  return { failure: { ...failure, next: mayBeSlow ? `${failure.next}; ${slow}` : failure.next }, exit: 3 }
}

/** The failure of a run that has deployed everything, and rolls nothing back. */
export function failWithoutRollback(broken: readonly Breakage[]): RunFailure {
  const now = hasStoppedWorking(broken)
    ? 'it worked before this run; everything is deployed, and nothing is rolled back after a destruction'
    : 'every step remains applied, and no guest was destroyed'
  return { failure: describeBreakages(broken, now), exit: 4 }
}

/** Exit codes 0 and 3 both say that the lab works as before, so neither is true while something is broken. */
export function addRemainingBreakages(ending: RunFailure | null, broken: readonly Breakage[]): RunFailure | null {
  if (broken.length === 0) return ending
  if (ending === null) return failWithoutRollback(broken)
  return ending.exit === 3 ? requireAdminCheck(ending, 'however, not everything works again') : ending
}

function describeBreakages(broken: readonly Breakage[], now: string): Failure {
  const named = broken.slice(0, maxNamedBreakages)
  const more = broken.length > named.length ? [`and ${broken.length - named.length} more`] : []
  return {
    code: hasStoppedWorking(broken) ? 'stopped-working' : 'not-working',
    what: [...named.map(({ what }) => what), ...more].join('; '),
    where: `after the last step, on ${abbreviateHostList(unique(broken.flatMap(({ hosts }) => hosts)).toSorted())}`,
    now,
    next: unique(named.map(({ next }) => next)).join('; '),
  }
}

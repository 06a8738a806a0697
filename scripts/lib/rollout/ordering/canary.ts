/** A change that could lock quorate out of several hosts is applied to one of them first, the canary. */
import { groupByKey } from '../group-by-key.ts'
import { exclusiveStepLockMode, type StepResourceLocks } from '../safety/claims.ts'
import type { DraftRolloutStep } from '../steps/draft.ts'
import type { SshAccessChange } from '../safety/ssh-access.ts'

/**
 * Maps each step that affects SSH access to the first such step of the same part, its canary. `ordered` has all steps.
 */
export function findCanarySteps(
  ordered: readonly DraftRolloutStep[],
  accessChanges: ReadonlyMap<DraftRolloutStep, readonly SshAccessChange[]>,
): ReadonlyMap<DraftRolloutStep, DraftRolloutStep> {
  const touching = ordered.filter((draft) => (accessChanges.get(draft)?.length ?? 0) > 0)
  const parts = [...groupByKey(touching, ({ service, part }) => JSON.stringify([service, part])).values()]
  return new Map(
    parts.flatMap(([first, ...others]) => others.map((other) => [other, first as DraftRolloutStep] as const)),
  )
}

/** Makes the other steps of a part wait for its canary. They may then run in parallel. */
export function canaryOrderingLocks(
  draft: DraftRolloutStep,
  canaryByStep: ReadonlyMap<DraftRolloutStep, DraftRolloutStep>,
): StepResourceLocks {
  const key = `way in, ${draft.part}`
  if (canaryByStep.has(draft)) return new Map([[key, 'after the canary']])
  return new Map([...canaryByStep.values()].includes(draft) ? [[key, exclusiveStepLockMode]] : [])
}

/**
 * Keeps changes to a node's SSH access apart from those to a guest reached through that node, because a failure of one
 * would be blamed on the other.
 */
export function jumpHostOrderingLocks(
  accessChanges: readonly SshAccessChange[],
  jumpHostsFor: (host: string) => readonly string[],
): StepResourceLocks {
  const routed = accessChanges.flatMap(({ host }) =>
    jumpHostsFor(host).map((node) => [`way through ${node}`, 'behind it'] as const),
  )
  return new Map([
    ...routed,
    ...accessChanges.map(({ host }) => [`way through ${host}`, exclusiveStepLockMode] as const),
  ])
}

/** The human-readable reason that is shown with a canary step. */
export function explainCanaryStep(
  draft: DraftRolloutStep,
  canaryByStep: ReadonlyMap<DraftRolloutStep, DraftRolloutStep>,
): readonly string[] {
  const waiting = [...canaryByStep].filter(([, first]) => first === draft)
  if (waiting.length === 0) return []
  const hosts = (drafts: readonly DraftRolloutStep[]) => drafts.flatMap(({ writes }) => writes.map(({ host }) => host))
  const others = hosts(waiting.map(([other]) => other))
  const rest = others.length > 3 ? `${others.length} other hosts` : others.join(', ')
  const are = others.length === 1 ? 'is' : 'are'
  return [
    `the ${draft.part} change goes to ${hosts([draft]).join(', ')} first; if that breaks SSH access, ${rest} ${are} left unchanged`,
  ]
}

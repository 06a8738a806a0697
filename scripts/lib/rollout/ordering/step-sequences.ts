/**
 * Splits a rollout into sequences of steps that must keep their order. Steps of different sequences are independent,
 * whichever waves they are in.
 */
import { exclusiveMode, joinNewGroupLockMode, type StepLocks } from '../safety/claims.ts'
import { findConnectedComponents } from '../connected-components.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import type { Rollout, Step } from '../rollout.ts'

/** The waves of a chain of steps that depend on each other, in order. */
export type StepSequence = Rollout['waves']

/**
 * Steps belong to one sequence if they conflict, write to the same host or probe the same group, directly or through
 * other steps. `claims` has each step's claims, in wave order.
 */
export function splitIntoIndependentStepSequences(
  waves: Rollout['waves'],
  claims: readonly StepLocks[],
): readonly StepSequence[] {
  const steps = waves.flat()
  const first = findConnectedComponents(steps, [
    ...conflictingSteps(steps, claims),
    ...stepsSharingGroup(steps),
    ...stepsSharingHost(steps),
  ])
  const bySequence = groupByKey(
    waves.flatMap((wave) => wave.map((step) => ({ wave, step }))),
    ({ step }) => first(step),
  )
  return [...bySequence.values()].map((entries) =>
    [...groupByKey(entries, ({ wave }) => wave).values()].map((wave) => wave.map(({ step }) => step)),
  )
}

/**
 * Lists the steps that claim each resource. A resource is included only if two of its steps conflict or join the same
 * new group.
 */
function conflictingSteps(steps: readonly Step[], claims: readonly StepLocks[]): readonly (readonly Step[])[] {
  const all = steps.flatMap((step, index) => [...(claims[index] ?? [])].map(([key, mode]) => ({ step, key, mode })))
  const byKey = [...groupByKey(all, ({ key }) => key).values()]
  const isConflict = (entries: Readonly<typeof all>) =>
    new Set(entries.map(({ mode }) => mode)).size > 1 ||
    entries[0]?.mode === exclusiveMode ||
    entries[0]?.mode === joinNewGroupLockMode
  return byKey.filter(isConflict).map((entries) => entries.map(({ step }) => step))
}

function stepsSharingHost(steps: readonly Step[]): readonly (readonly Step[])[] {
  const written = steps.flatMap((step) => step.writes.map(({ host }) => ({ step, host })))
  return [...groupByKey(written, ({ host }) => host).values()].map((entries) => entries.map(({ step }) => step))
}

function stepsSharingGroup(steps: readonly Step[]): readonly (readonly Step[])[] {
  const probed = steps.flatMap((step) => unique([...step.gate, ...step.whole]).map((group) => ({ step, group })))
  return [...groupByKey(probed, ({ group }) => group).values()].map((entries) => entries.map(({ step }) => step))
}

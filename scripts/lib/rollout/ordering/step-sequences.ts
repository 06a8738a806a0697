/**
 * Splits a rollout into sequences of steps that must keep their order. Steps of different sequences are independent,
 * whichever waves they are in.
 */
import { exclusiveMode, joinNewGroupLockMode, type StepLocks } from '../safety/claims.ts'
import { findConnectedComponents } from '../connected-components.ts'
import { unique, compareStrings } from '../../../../renderers/shared/collections.ts'
import { writtenHosts, type Rollout, type Step } from '../rollout.ts'
import type { Id, PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { buildPlannerModel } from '../planner-model.ts'
import { computeIndependentHostCells } from './cells.ts'

/** The waves of a chain of steps that depend on each other, in order. */
export type StepSequence = Rollout['waves']

/**
 * Steps belong to one sequence if they conflict, write to the same host or probe the same group, directly or through
 * other steps. `claims` has each step's claims, in wave order.
 */
export function splitIntoSequences(waves: Rollout['waves'], claims: readonly StepLocks[]): StepSequence[] {
  const steps = waves.flat()
  const first = findConnectedComponents(steps, [
    ...conflictingSteps(steps, claims),
    ...stepsSharingKey(steps, probedGroups),
    ...stepsSharingKey(steps, writtenHosts),
  ])
  const pieces = waves.flatMap((wave) => [...Map.groupBy(wave, first).values()])
  return [...Map.groupBy(pieces, ([step]) => first(step!)).values()]
}

function stepsSharingKey(steps: readonly Step[], listKeys: (step: Step) => readonly string[]): readonly Step[][] {
  const all = steps.flatMap((step) => listKeys(step).map((key) => ({ step, key })))
  return [...Map.groupBy(all, ({ key }) => key).values()].map((entries) => entries.map(({ step }) => step))
}

function probedGroups({ gate, whole }: Step): readonly Id[] {
  return unique([...gate, ...whole])
}

/**
 * Lists the steps that claim each resource. A resource is included only if two of its steps conflict or join the same
 * new group.
 */
function conflictingSteps(steps: readonly Step[], claims: readonly StepLocks[]): readonly (readonly Step[])[] {
  const all = steps.flatMap((step, index) => [...(claims[index] ?? [])].map(([key, mode]) => ({ step, key, mode })))
  const byKey = [...Map.groupBy(all, ({ key }) => key).values()]
  const isConflict = (entries: Readonly<typeof all>) =>
    new Set(entries.map(({ mode }) => mode)).size > 1 ||
    entries[0]?.mode === exclusiveMode ||
    entries[0]?.mode === joinNewGroupLockMode
  return byKey.filter(isConflict).map((entries) => entries.map(({ step }) => step))
}

/**
 * Returns the old and new hosts by cell (a set of hosts that can be deployed on its own), sorted. A cell is named after
 * its first host. It contains every host that a chain of dependent steps writes to, interrupts or probes, and the jump
 * hosts of those hosts.
 */
export function partitionHostsForSeparateDeploys(
  before: PerHost<HostConfigBundle>,
  after: LabRendering,
  sequences: readonly StepSequence[],
): Readonly<Record<string, readonly string[]>> {
  const model = buildPlannerModel({ ...after, hosts: before }, after)
  const bundles = [...Object.values(before), ...Object.values(after.hosts)]
  const routeHosts = bundles.map(({ host, way }) => [host, ...way.via])
  const groupHosts = (group: Id) =>
    [model.before, model.after].flatMap(({ groups }) => groups.get(group)?.members.map(({ host }) => host) ?? [])
  const stepHosts = (step: Step) => [...step.affects, ...writtenHosts(step), ...probedGroups(step).flatMap(groupHosts)]
  const sequenceHosts = sequences.map((sequence) => sequence.flat().flatMap(stepHosts))
  const hosts = unique(bundles.map(({ host }) => host)).toSorted()
  const byCell = Map.groupBy(hosts, computeIndependentHostCells(model, [...routeHosts, ...sequenceHosts]).findCell)
  return Object.fromEntries([...byCell].toSorted(([a], [b]) => compareStrings(a, b)))
}

/** Adapts a rollback to what the run has broken, which must not block the steps that repair it. */
import type { Id } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { findDownMembers } from '../../hosts/groups/find-down-members.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import { isServicePartOfGroupMember } from '../../hosts/state/mid-rollout.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { writtenHosts, type Step } from '../../rollout/rollout.ts'
import { needsAllMembers } from '../../rollout/safety/down-members.ts'
import { extractHostFromMemberId } from '../../rollout/safety/interruption.ts'
import { requireAdminCheck } from '../exit-code.ts'
import type { Breakage, RunFailure } from '../outcome.ts'
import type { LockedRun } from '../run.ts'
import { buildGroupSpecs } from '../step/group-specs.ts'
import type { RolloutState } from '../step/rollout-state.ts'

/**
 * The members and parts that count as down in the rollback, in addition to those that were down before the run. `state`
 * has the confirmed steps.
 */
export async function listBrokenMembers(
  run: LockedRun,
  state: RolloutState,
  broken: readonly Breakage[],
): Promise<readonly Id[]> {
  if (broken.length === 0) return []
  const members = await findDownPoolMembers(run, state, listCutOffGuests(broken))

  const hasGroup = (part: string, host: string) =>
    state.target.hosts[host]?.groups.some((group) =>
      group.members.some((member) => member.host === host && isServicePartOfGroupMember(part, member.id)),
    ) === true
  const parts = broken
    .filter(({ kind }) => kind === 'probe')
    .flatMap(({ name, hosts }) => hosts.filter((host) => !hasGroup(name, host)).map((host) => `${name}@${host}`))
  return [...members, ...parts]
}

/**
 * After a failed step, the members that are down on the hosts of the confirmed ones, which may be the cause. A member that
 * has failed elsewhere still blocks the rollback.
 */
export async function listMembersBrokenBySteps(
  run: LockedRun,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<readonly Id[]> {
  const changed = new Set(confirmed.flatMap(writtenHosts))
  const down = await findDownPoolMembers(run, state, [])
  return down.filter((id) => changed.has(extractHostFromMemberId(id)) && state.downMembers?.includes(id) !== true)
}

/**
 * How a run ends whose rollback began although its steps had taken these members down. `state` has no confirmed step. A
 * step that the gate has refused because of them needs no further action once they are back.
 */
export async function judgeRecovery(
  run: LockedRun,
  state: RolloutState,
  members: readonly Id[],
  ending: RunFailure,
  wasRefused: boolean,
): Promise<RunFailure> {
  if (members.length === 0) return ending

  const findBlocker = async () => {
    const down = (await findDownPoolMembers(run, state, [])).filter((id) => members.includes(id))
    return down.length === 0 ? null : `${down.join(', ')} ${inflect(down, 'is', 'are')} still down`
  }
  const blocker = await waitUntilClear(run, `${members.join(', ')} to recover`, 30, findBlocker)
  if (blocker !== null) return requireAdminCheck(ending, blocker)
  if (!wasRefused) return ending

  const next = `an earlier step took ${members.join(', ')} down, so correct or revert the commit`
  return { failure: { ...ending.failure, next }, exit: 3 }
}

/** Groups that need all their members get no exception. */
async function findDownPoolMembers({ session }: LockedRun, state: RolloutState, cutOff: readonly string[]) {
  const gates = unique(state.rollout.waves.flat().flatMap(({ gate }) => gate))
  const pools = buildGroupSpecs(state, gates).filter(({ group }) => !needsAllMembers(group, state.target))
  return [...(await findDownMembers(session, pools, new Set([...state.lost, ...cutOff]))).keys()]
}

export function markAsDown(state: RolloutState, members: readonly Id[]): RolloutState {
  return { ...state, downMembers: unique([...(state.downMembers ?? []), ...members]) }
}

/** The guests that no longer answer at any address. */
export function listCutOffGuests(broken: readonly Breakage[]): readonly string[] {
  return broken.filter(({ kind, isNew }) => kind === 'guest' && isNew !== true).map(({ name }) => name)
}

/**
 * The steps that can be rolled back only once the others have made their guests reachable again. Empty if one of them
 * also writes to another host, because a host takes part in only one rollback.
 */
export function listStepsOnGuests(confirmed: readonly Step[], guests: readonly string[]): readonly Step[] {
  const steps = confirmed.filter((step) => writtenHosts(step).some((host) => guests.includes(host)))
  return steps.flatMap(writtenHosts).every((host) => guests.includes(host)) ? steps : []
}

/** Returns why one of them still does not answer, or null. */
export function waitForGuests(run: LockedRun, guests: readonly string[]): Promise<string | null> {
  const ask = async () => {
    await mapConcurrently(guests, (guest) => runBatchedCommands(guest, run.session, [['true']]))
    return null
  }
  return waitUntilClear(run, `${guests.join(', ')} to answer again`, 120, ask, guests)
}

/**
 * A guest with "destroy" has left its groups in the lab, but serves their clients until it is shut down. So the members
 * that stay must be able to do without it.
 */
import type { Group, GroupMember, Id } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import { assertGuestSafeToInterrupt, refuseOutage, type GuestInterruption } from '../../engine/guest-gate.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { DestructionRecord } from '../../hosts/client/destructions.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { listPoolsOfHost } from '../../rollout/groups.ts'

export interface LeavingMember {
  readonly name: string
  /** The pools with a minimum that it was a member of. */
  readonly pools: readonly Id[]
}

/** The manifests no longer name the guest once it has left the lab, and those of stopped members cannot be read. Pure. */
export function listFormerPools(
  { previousPools }: DeploymentRun,
  facts: LabFacts,
  name: string,
  record: DestructionRecord | undefined,
): readonly Id[] {
  const deployed = [...facts.values()].flatMap(({ manifest }) => manifest?.groups ?? [])
  const recorded = record?.name === name ? (record.pools ?? []) : []
  return unique([...listPoolsOfHost(deployed, name), ...(previousPools?.[name] ?? []), ...recorded]).toSorted()
}

/** For the time after the steps. Throws a FailureError if a pool needs the guest. */
export function assertPoolsCanSpare(run: DeploymentRun, guest: LeavingMember): Promise<void> {
  return passGate(
    run,
    describeInterruption(run, guest, (member) => member),
  )
}

/** For the time before the steps. It runs only deployed probes, and counts on the members that the steps add or repair. */
export function assertPoolsWillSpare(run: DeploymentRun, state: RolloutState, guest: LeavingMember): Promise<void> {
  const { rollout, facts } = state
  const repaired = rollout.waves.flat().flatMap(({ repairs = [] }) => repairs)
  const created = (rollout.makes ?? []).map(({ host }) => host)

  const toDeployedMember = (member: GroupMember, group: Id): GroupMember => {
    if (isLeftOut(run, member.host)) return member
    if (repaired.includes(member.id) || created.includes(member.host)) return assumeHealthy(member.id)
    if (member.endpoint !== undefined) return member

    const deployed = facts.get(member.host)?.manifest?.groups.find(({ id }) => id === group)
    return deployed?.members.find(({ id }) => id === member.id) ?? assumeHealthy(member.id)
  }
  return passGate(run, describeInterruption(run, guest, toDeployedMember))
}

async function passGate(run: DeploymentRun, interruption: GuestInterruption): Promise<void> {
  refuseOutage(run, interruption)
  await assertGuestSafeToInterrupt(run, interruption)
}

/** A pool that the lab no longer has is removed on purpose. */
function describeInterruption(
  run: DeploymentRun,
  { name, pools }: LeavingMember,
  chooseMember: (member: GroupMember, group: Id) => GroupMember,
): GuestInterruption {
  const leaving = assumeHealthy(`guest@${name}`)
  const staying = listRenderedGroups(run.target).filter(({ id }) => pools.includes(id))

  // With one member left, a service may have no minimum any more. The guest may still be the active member.
  const groups = staying.map((group): Group => {
    const members = group.members.map((member) => chooseMember(member, group.id))
    return { ...group, minimum: Math.max(group.minimum, 1), members: [...members, leaving], agree: [] }
  })
  const margins = groups.map(({ id, members, minimum }) => {
    const before = members.filter(({ host }) => !isLeftOut(run, host)).length
    return { group: id, before, during: before - 1, needs: minimum }
  })
  return { guest: name, action: `shut down ${name}`, impact: { interrupts: [leaving.id], groups: margins }, groups }
}

/** A member without a host is not probed. */
function assumeHealthy(id: Id): GroupMember {
  return { id, host: '', votes: 1, needs: [], provides: [], up: [] }
}

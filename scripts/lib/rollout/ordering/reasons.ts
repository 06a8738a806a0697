/** Explains to the user why a step has its position in the rollout. */
import type { Group, LockstepMove } from '../../../../renderers/renderer.ts'
import { compareStringsByCodeUnit } from '../../../../renderers/shared/collections.ts'
import type { DraftStep } from '../steps/draft.ts'
import { findFailoverGroupMasters } from '../safety/pool-masters.ts'
import { explainGuestRestart } from '../steps/guest-restarts.ts'
import { requireServicePartManifest } from '../steps/host-changes.ts'
import { findServicePartOnHost, type PlannerModel } from '../planner-model.ts'
import { inflect } from '../../../../renderers/shared/words.ts'

/** `steps` has all steps of the rollout, in order. */
export function explainStepOrder(
  model: PlannerModel,
  draft: DraftStep,
  steps: readonly DraftStep[],
  last: readonly string[],
): readonly string[] {
  const hosts = draft.writes.map((write) => write.host)
  const later = steps.slice(steps.indexOf(draft) + 1)
  const isFinal = !later.some((step) => step.service === draft.service && step.part === draft.part)
  const siblings = steps.some((step) => step !== draft && step.service === draft.service && step.part === draft.part)
  const jump = hosts.filter((host) => last.includes(host))
  const hasOthers = steps.some(
    ({ layer, writes }) => layer === draft.layer && writes.some(({ host }) => !last.includes(host)),
  )
  return [
    ...(jump.length > 0 && hasOthers && draft.lockstep === null
      ? [
          `${jump.join(', ')} ${inflect(jump, 'is', 'are')} changed last, because quorate connects to other hosts through ${inflect(jump, 'it', 'them')}`,
        ]
      : []),
    ...(isFinal && siblings && jump.length === 0 ? masterLastReasons(model, draft) : []),
    ...(draft.preparation === null ? [] : [draft.preparation]),
    ...draft.restarts.map(explainGuestRestart),
    ...draft.readdresses.flatMap(({ guest, gains }) =>
      gains.length === 0
        ? []
        : [
            `${guest} gets ${gains.join(', ')} before any file refers to ${inflect(gains, 'that address', 'those addresses')}`,
          ],
    ),
    ...(draft.reach === 'cluster' ? [`${draft.part} is shared by all its hosts, so it is deployed in one step`] : []),
    ...(isLayerRaised(model, draft)
      ? [`${draft.part} is changed after less critical services, because quorum depends on it`]
      : []),
    ...(draft.lockstep === null ? [] : lockstepReasons(draft, draft.lockstep)),
    ...(draft.unknownTransition === null ? [] : [`${draft.unknownTransition}, so hosts are changed one at a time`]),
    ...removalNotes(model, draft),
    ...abandonedAddressNotes(model, draft, later),
  ]
}

/** Notes for hosts from which a part is removed. The text is the same for every host. */
function removalNotes(model: PlannerModel, { kind, part, writes }: DraftStep): readonly string[] {
  const changes = writes.flatMap((write) => write.changes)
  const { afterwards } = kind === 'removed' ? requireServicePartManifest(model, writes[0]?.host ?? '', part) : {}
  return [
    ...(changes.some(({ stays }) => stays === true)
      ? [
          'files marked "stays" are no longer managed by quorate, but remain on the host, which may need them for booting, networking or logins',
        ]
      : []),
    ...(afterwards === undefined ? [] : [`after ${part} is removed, ${afterwards}`]),
  ]
}

/**
 * Warns at the last step of a group that permanently drops an address. Clients may keep using it, for days if they got
 * it by DHCP.
 */
function abandonedAddressNotes(
  { abandonedAddresses, before, after }: PlannerModel,
  draft: DraftStep,
  later: readonly DraftStep[],
): readonly string[] {
  return [...abandonedAddresses].flatMap(([group, addresses]) => {
    const members = new Set(before.groups.get(group)?.members.map(({ id }) => id))
    const touchesGroup = ({ ownMembers }: DraftStep) => ownMembers.some((id) => members.has(id))
    if (!touchesGroup(draft) || later.some(touchesGroup)) return []
    const it = inflect(addresses, 'it', 'them')
    const leaseHint = after.groups.has(group)
      ? `; to avoid that, keep ${it} in the lab until all DHCP leases have expired`
      : ''
    return [
      `no host has ${addresses.join(', ')} after this step, so clients that still use ${it} lose their connection${leaseHint}`,
    ]
  })
}

/** A step that interrupts the master waits for the other members' steps. */
function masterLastReasons(model: PlannerModel, draft: DraftStep): readonly string[] {
  const hosts = draft.writes.map((write) => write.host).toSorted(compareStringsByCodeUnit)
  const [be, it, keep] = hosts.length === 1 ? ['is', 'it', 'keeps'] : ['are', 'one of them', 'keep']
  return [...findFailoverGroupMasters(model)]
    .filter(([id]) => draft.down.has(id) || draft.ownMembers.includes(id))
    .map(([, group]) => {
      const others = hosts.length === 1 ? it : 'they'
      const reason = hasSingleMaster(group)
        ? `${it} is the active member of ${group.id}`
        : `${others} ${keep} ${group.id} available while the other members change`
      return `${hosts.join(', ')} ${be} changed last in the group, because ${reason}`
    })
}

/** Whether one member is the group's master. Otherwise all members are interchangeable. */
function hasSingleMaster({ agree }: Group): boolean {
  return agree.some(({ across }) => across === 'one')
}

/** Explains why several hosts must change in one step, and which one keeps running. */
function lockstepReasons(
  { part, writes }: DraftStep,
  { inCharge: master, why, isLast = false }: LockstepMove,
): readonly string[] {
  const others = writes.map(({ host }) => host).filter((host) => host !== master)
  const names = others.toSorted(compareStringsByCodeUnit).join(', ')
  const isWritten = others.length < writes.length
  if (isLast) {
    return [
      `${why}, so hosts with the old and the new ${part} configuration would reject each other`,
      `${names} therefore ${inflect(others, 'gets', 'get')} the new configuration first, and ${master} follows`,
    ]
  }
  return [
    `${why}, so hosts with the old and the new ${part} configuration could not communicate, and more than one would become active`,
    `${part} is therefore stopped on ${names} first, ${isWritten ? 'updated' : 'kept running'} on ${master}, and then started on ${names} with the new configuration`,
  ]
}

function isLayerRaised(model: PlannerModel, draft: DraftStep): boolean {
  const host = draft.writes[0]?.host ?? ''
  const part =
    findServicePartOnHost(model.after.rendering, host, draft.part) ??
    findServicePartOnHost(model.before.rendering, host, draft.part)
  return part !== undefined && part.layer !== draft.layer
}

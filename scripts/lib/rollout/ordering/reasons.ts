/** Explains to the user why a step has its position in the rollout. */
import type { Group, LockstepMove } from '../../../../renderers/renderer.ts'
import { compareCodeUnits } from '../../bundle/canonical.ts'
import type { DraftStep } from '../steps/draft.ts'
import { findPoolMasters } from '../safety/pool-masters.ts'
import { explainGuestRestart } from '../steps/guest-restarts.ts'
import { requirePartManifest } from '../steps/host-changes.ts'
import { findHostPart, type PlannerModel } from '../planner-model.ts'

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
    ...(jump.length > 0 && hasOthers && draft.move === null
      ? [`${jump.join(', ')} ${jump.length === 1 ? 'comes' : 'come'} last: quorate's own connections go through it`]
      : []),
    ...(isFinal && siblings && jump.length === 0 ? masterLastReasons(model, draft) : []),
    ...(draft.first === null ? [] : [draft.first]),
    ...draft.restarts.map(explainGuestRestart),
    ...draft.readdresses.flatMap(({ guest, gains }) =>
      gains.length === 0 ? [] : [`${guest} gets ${gains.join(', ')} before any file that names it`],
    ),
    ...(draft.reach === 'cluster' ? [`${draft.part} is the same for all its hosts: one step`] : []),
    ...(isLayerRaised(model, draft) ? [`${draft.part} carries a quorum: less important changes come first`] : []),
    ...(draft.move === null ? [] : lockstepReasons(draft, draft.move)),
    ...(draft.unlike === null ? [] : [`${draft.unlike}: one host at a time`]),
    ...removalNotes(model, draft),
    ...abandonedAddressNotes(model, draft, later),
  ]
}

/** Notes for hosts from which a part is removed. The text is the same for every host. */
function removalNotes(model: PlannerModel, { kind, part, writes }: DraftStep): readonly string[] {
  const changes = writes.flatMap((write) => write.changes)
  const { afterwards } = kind === 'removed' ? requirePartManifest(model, writes[0]?.host ?? '', part) : {}
  return [
    ...(changes.some(({ stays }) => stays === true)
      ? [
          'what "stays" is left as it is and is nobody\'s any more: its host may need it to boot, to be reached or to be logged in to',
        ]
      : []),
    ...(afterwards === undefined ? [] : [`without ${part}: ${afterwards}`]),
  ]
}

/**
 * Warns at the last step of a group that permanently drops an address. Clients may keep using it, for days if they got
 * it by DHCP.
 */
function abandonedAddressNotes(
  { abandoned, before, after }: PlannerModel,
  draft: DraftStep,
  later: readonly DraftStep[],
): readonly string[] {
  return [...abandoned].flatMap(([group, addresses]) => {
    const members = new Set(before.groups.get(group)?.members.map(({ id }) => id))
    const touchesGroup = ({ own: ownMembers }: DraftStep) => ownMembers.some((id) => members.has(id))
    if (!touchesGroup(draft) || later.some(touchesGroup)) return []
    const it = addresses.length === 1 ? 'it' : 'them'
    const leaseHint = after.groups.has(group)
      ? `; to avoid that, keep ${it} in the lab until every DHCP lease has run out`
      : ''
    return [`no host has ${addresses.join(', ')} afterwards: whoever still uses ${it} reaches nothing${leaseHint}`]
  })
}

/** A step that interrupts the master waits for the other members' steps. */
function masterLastReasons(model: PlannerModel, draft: DraftStep): readonly string[] {
  const hosts = draft.writes.map((write) => write.host).toSorted(compareCodeUnits)
  const [come, it, keep] = hosts.length === 1 ? ['comes', 'it', 'keeps'] : ['come', 'one of them', 'keep']
  return [...findPoolMasters(model)]
    .filter(([id]) => draft.away.has(id) || draft.own.includes(id))
    .map(([, group]) => {
      const others = hosts.length === 1 ? it : 'they'
      const reason = hasSingleMaster(group)
        ? `${it} is in charge of ${group.id}`
        : `${others} ${keep} ${group.id} available until then`
      return `${hosts.join(', ')} ${come} last: ${reason}`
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
  const names = others.toSorted(compareCodeUnits).join(', ')
  const isWritten = others.length < writes.length
  if (isLast) {
    return [
      `${why}: hosts with the old ${part} and hosts with the new one would not let each other in`,
      `so ${names} ${others.length === 1 ? 'gets' : 'get'} what is new first, and then ${master} changes`,
    ]
  }
  return [
    `${why}: hosts with the old ${part} and hosts with the new one would not hear each other, and more than one would be in charge`,
    `so ${names} stop first, ${master} ${isWritten ? 'changes' : 'goes on'} alone, and then ${names} start with what is new`,
  ]
}

function isLayerRaised(model: PlannerModel, draft: DraftStep): boolean {
  const host = draft.writes[0]?.host ?? ''
  const part =
    findHostPart(model.after.rendering, host, draft.part) ?? findHostPart(model.before.rendering, host, draft.part)
  return part !== undefined && part.layer !== draft.layer
}

/** Explains to the user why a step has its position in the rollout. */
import type { LockstepMove } from '../../../../renderers/renderer.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import type { DraftStep } from '../steps/draft.ts'
import { findFailoverGroupMasters, type PlannerModel } from '../planner-model.ts'
import { explainGuestRestart } from '../steps/guest-restarts.ts'
import { explainHandover, isFileInUse } from '../steps/handover.ts'
import { requireServicePartManifest } from '../steps/host-changes.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { writtenHosts, firstHost } from '../rollout.ts'
import { listRepairCandidates } from '../safety/repairs.ts'
import { hasSingleMaster } from '../groups.ts'

/** `steps` has all steps of the rollout, in order. */
export function explainStepOrder(
  model: PlannerModel,
  draft: DraftStep,
  steps: readonly DraftStep[],
  last: readonly string[],
): string[] {
  const { part, lockstep, unknownTransition } = draft
  const later = steps.slice(steps.indexOf(draft) + 1)
  const isSibling = (step: DraftStep) => step !== draft && step.service === draft.service && step.part === part
  const isOnOtherHost = ({ layer, writes }: DraftStep) =>
    layer === draft.layer && writes.some(({ host }) => !last.includes(host))
  const jump = writtenHosts(draft).filter((host) => last.includes(host))
  const { layer: declaredLayer, afterwards } = requireServicePartManifest(model, firstHost(draft), part)
  const reasons: string[] = []
  const down = listRepairCandidates(model, draft)
  for (const id of down) reasons.push(`${id} is down, so it is changed before the healthy members`)
  if (down.length === 0 && jump.length > 0 && lockstep === null && steps.some(isOnOtherHost)) {
    const because = `quorate connects to other hosts through ${inflect(jump, 'it', 'them')}`
    reasons.push(`${jump.join(', ')} ${inflect(jump, 'is', 'are')} changed last, because ${because}`)
  }
  if (down.length === 0 && jump.length === 0 && !later.some(isSibling) && steps.some(isSibling))
    reasons.push(...masterLastReasons(model, draft))
  reasons.push(...explainHandover(model, firstHost(draft), part))
  if (draft.preparation !== null) reasons.push(draft.preparation)
  for (const restart of draft.restarts) reasons.push(explainGuestRestart(restart))
  for (const { guest, gains } of draft.readdresses) {
    const addresses = inflect(gains, 'that address', 'those addresses')
    const when = draft.restarts.some(({ renewsLease }) => renewsLease)
      ? 'from its DHCP server, before any other file'
      : 'before any file'
    if (gains.length > 0) reasons.push(`${guest} gets ${gains.join(', ')} ${when} refers to ${addresses}`)
  }
  if (draft.reach === 'cluster') reasons.push(`${part} is shared by all its hosts, so it is deployed in one step`)
  if (declaredLayer !== draft.layer)
    reasons.push(`${part} is changed after less critical services, because quorum depends on it`)
  if (lockstep !== null) reasons.push(...lockstepReasons(draft, lockstep))
  if (unknownTransition !== null) reasons.push(`${unknownTransition}, so hosts are changed one at a time`)
  for (const id of draft.endangered.filter((each) => !draft.down.has(each)))
    reasons.push(`the actions of ${part} could affect ${id}, so voters change one at a time, and the quorum is checked`)
  const changes = draft.writes.flatMap((write) => write.changes)
  const staying = changes.filter(({ stays, path }) => stays === true && !isGuestConfigPath(path))
  if (staying.length > 0)
    reasons.push(staying.every((change) => isFileInUse(model, change)) ? applicationFilesNote : stayingFilesNote)
  if (draft.kind === 'removed' && afterwards !== undefined) reasons.push(`after ${part} is removed, ${afterwards}`)
  return [...reasons, ...abandonedAddressNotes(model, draft, later)]
}

const applicationFilesNote = 'files marked "stays" are no longer managed by quorate, but remain for their application'
const stayingFilesNote =
  'files marked "stays" are no longer managed by quorate, but remain on the host, which may need them for booting, networking or logins'

/**
 * Warns at the last step of a group that permanently drops an address. Clients may keep using it, for days if they got
 * it by DHCP.
 */
function abandonedAddressNotes(model: PlannerModel, draft: DraftStep, later: readonly DraftStep[]): string[] {
  const notes: string[] = []
  for (const [group, addresses] of model.abandonedAddresses) {
    const members = new Set(model.before.groups.get(group)?.members.map(({ id }) => id))
    const touchesGroup = ({ ownMembers }: DraftStep) => ownMembers.some((id) => members.has(id))
    if (!touchesGroup(draft) || later.some(touchesGroup)) continue
    const it = inflect(addresses, 'it', 'them')
    const note = `no host has ${addresses.join(', ')} after this step, so clients that still use ${it} lose their connection`
    const leaseHint = `to avoid that, keep ${it} in the lab until all DHCP leases have expired`
    notes.push(model.after.groups.has(group) ? `${note}; ${leaseHint}` : note)
  }
  return notes
}

/** A step that interrupts the master waits for the other members' steps. */
function masterLastReasons(model: PlannerModel, draft: DraftStep): readonly string[] {
  const hosts = writtenHosts(draft).toSorted()
  return [...findFailoverGroupMasters(model)]
    .filter(([id]) => draft.down.has(id) || draft.ownMembers.includes(id))
    .map(([, group]) => {
      const reason = hasSingleMaster(group)
        ? `${inflect(hosts, 'it', 'one of them')} is the active member of ${group.id}`
        : `${inflect(hosts, 'it keeps', 'they keep')} ${group.id} available while the other members change`
      return `${hosts.join(', ')} ${inflect(hosts, 'is', 'are')} changed last in the group, because ${reason}`
    })
}

/** Explains why several hosts must change in one step, and which one keeps running. */
function lockstepReasons({ part, writes }: DraftStep, { inCharge: master, why, isLast }: LockstepMove): string[] {
  const others = writes.map(({ host }) => host).filter((host) => host !== master)
  const names = others.toSorted().join(', ')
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

/** Creating a guest takes from 15 seconds to minutes. This finds the steps that can run meanwhile. */
import type { GuestCreationPlan, Id, PerHost } from '../../../../renderers/renderer.ts'
import { isCustomPart, layers } from '../../../../renderers/shared/model/part.ts'
import { groupsOfMembers, type PlannerModel } from '../planner-model.ts'
import { writtenHosts, type GuestToCreate } from '../rollout.ts'
import { rankAsHarmless, type StepLocks } from '../safety/claims.ts'
import { isLowRiskStep, isNonDisruptiveStep } from '../safety/step-risk.ts'
import { isPartOfApps } from '../steps/application-steps.ts'
import type { DraftStep } from '../steps/draft.ts'
import { createNeededGuestLookup, findNewGuests, listFulfilledIds, mapGuestPrerequisites } from '../steps/new-guests.ts'

/** Lists the `guests`, each with the steps after which its creation can start, if that is before its own first wave. */
export function scheduleCreations(
  model: PlannerModel,
  waves: readonly (readonly DraftStep[])[],
  guests: PerHost<GuestCreationPlan>,
): readonly GuestToCreate[] {
  if (Object.keys(guests).length === 0) return []

  const prerequisites = mapGuestPrerequisites(model, guests)
  const findNeededGuests = createNeededGuestLookup(guests)
  const providers = findProviders(model)
  const steps = waves
    .flatMap((drafts, wave) => drafts.map((draft) => ({ draft, wave })))
    .map(({ draft, wave }, index) => ({
      id: index + 1,
      wave,
      guests: new Set(findNeededGuests(draft.writes)),
      provided: isBystander(model, draft, guests, providers) ? listProvidedIds(model, draft) : null,
    }))

  return Object.entries(guests).map(([host, { title, after = [] }]) => {
    const ownWave = steps.find((step) => step.guests.has(host))?.wave ?? waves.length
    const earlier = steps.filter((step) => step.wave <= ownWave && !step.guests.has(host))
    const needed = earlier.filter(({ provided }) => provided?.isDisjointFrom(prerequisites.get(host)!) !== true)
    const startWave = (needed.at(-1)?.wave ?? -1) + 1
    const followsNewGuest = after.some((name) => Object.hasOwn(guests, name))
    const canStartEarly = startWave < ownWave && !followsNewGuest
    return { host, what: title, ...(canStartEarly && { startsAfter: needed.map(({ id }) => id) }) }
  })
}

/** The hosts that a new guest may need for its disks, its route or its start. */
function findProviders({ after: { rendering } }: PlannerModel): ReadonlySet<string> {
  const nodes = Object.values(rendering.hosts).flatMap(({ kind, host }) => (kind === 'node' ? [host] : []))
  const guests = (rendering.guestOrder ?? []).flatMap(({ name, role, serves, after = [] }) =>
    role === 'router' || serves !== undefined ? [name, ...after] : after,
  )
  return new Set([...nodes, ...guests])
}

/** Whether the step can matter to the creation of another guest only through that guest's declared prerequisites. */
function isBystander(
  model: PlannerModel,
  draft: DraftStep,
  newGuests: PerHost<GuestCreationPlan>,
  providers: ReadonlySet<string>,
): boolean {
  const { layer, part } = draft
  const hosts = writtenHosts(draft)
  const isOnProvider = hosts.some((host) => providers.has(host))
  if (layer === layers.allowing) return !isOnProvider && hosts.every((host) => Object.hasOwn(newGuests, host))

  // The user's own files may mount a share, download an image or run a package cache.
  if (isCustomPart(part) || isPartOfApps(part)) return false
  // A node resolves the server of a template, and passes its name servers on to the guest.
  if (isOnProvider && changesPath(draft, /^\/etc\/(systemd\/)?resolv/)) return false
  return isPlainChange(draft) && (isNonDisruptiveStep(model, draft) || (layer === layers.applications && !isOnProvider))
}

/** Whether the step changes a running service of low risk, and nothing of Proxmox VE's own configuration. */
function isPlainChange(draft: DraftStep): boolean {
  const changesCluster = changesPath(draft, /^\/etc\/pve\//)
  return isLowRiskStep(draft) && draft.kind === 'changed' && draft.restarts.length === 0 && !changesCluster
}

function changesPath({ writes }: DraftStep, pattern: RegExp): boolean {
  return writes.some(({ changes }) => changes.some(({ path }) => pattern.test(path)))
}

function listProvidedIds(model: PlannerModel, draft: DraftStep): ReadonlySet<Id> {
  return new Set([...listFulfilledIds(draft), ...model.interruption(draft.ownMembers, 'degraded')])
}

/**
 * Steps that open access run before all others. On a new guest, such a step also waits for the creation. So the steps
 * that only tell other hosts its name share its wave. Returns a function that adapts a step's locks.
 */
export function overlapFirstGuestSteps(
  model: PlannerModel,
  drafts: readonly DraftStep[],
): (locks: StepLocks, draft: DraftStep) => StepLocks {
  const guests = findNewGuests(model.before.rendering, model.after.rendering)
  const isOnNewGuest = (draft: DraftStep) => writtenHosts(draft).some((host) => Object.hasOwn(guests, host))
  const opening = drafts.filter(({ layer }) => layer === layers.allowing)
  const joinedGroups = groupsOfMembers(
    model,
    drafts.filter(isOnNewGuest).flatMap(({ ownMembers }) => ownMembers),
  )
  // The other hosts must not be sent to a server that does not exist yet.
  const addsServer = joinedGroups.some(({ minimum, offers }) => minimum > 0 || offers !== undefined)
  if (opening.length === 0 || !opening.every(isOnNewGuest) || addsServer) return (locks) => locks

  const findNeededGuests = createNeededGuestLookup(guests)
  const providers = findProviders(model)
  // A scrape target waits, because its alert would fire while a VM is still being created.
  const mayOvertake = (draft: DraftStep) =>
    draft.layer === layers.nameServices &&
    isBystander(model, draft, guests, providers) &&
    findNeededGuests(draft.writes).length === 0

  const lock = 'access to new guests'
  return (locks, draft) => {
    if (draft.layer === layers.allowing) return new Map([...rankAsHarmless(locks), [lock, 'opens']])
    return mayOvertake(draft) ? locks : new Map([...locks, [lock, 'waits']])
  }
}

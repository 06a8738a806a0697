/** Refuses to move or rename a guest if its services or the minimums of its groups do not allow that. */
import type { Group, Id, PerHost, Renderer } from '../../../renderers/renderer.ts'
import type { GuestRenames } from '../bundle/guests/guest-renames.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { findRestartBlocker } from '../bundle/guests/storage-dependants.ts'
import { listRenderedGroups, type RenderedGroup } from '../bundle/list-groups.ts'
import { applyMinimumsDuringChange, isGroupWithoutFiles, isServicePool } from './groups.ts'
import type { PlanRefusal } from './rollout.ts'
import { unsafeChangeRefusal, acceptOutageHint } from './refusals.ts'
import { createHostDowntimeModel } from './safety/host-downtime.ts'
import { formatGuestPartId } from '../../../renderers/shared/guests/part-id.ts'

/**
 * Refuses to rename guests that run a service which identifies its members by name. `deployed` is keyed by the new
 * names.
 */
export function findGuestRenameRefusals(
  renames: GuestRenames,
  deployed: PerHost<HostConfigBundle>,
  renderers: readonly Renderer[],
): readonly PlanRefusal[] {
  const refusals: PlanRefusal[] = []
  for (const [old, name] of renames) {
    for (const { service, hasNamedMembers } of renderers) {
      if (hasNamedMembers !== true || deployed[name]?.services[service] === undefined) continue
      const why = `${old} cannot be renamed to ${name}, because ${service} identifies its members by name`
      const manual = `keep guests/${old}.yaml; or add a guest with another VMID, deploy, and then remove ${old}`
      refusals.push(unsafeChangeRefusal({ service, part: service, host: name }, why, manual))
    }
  }
  return refusals
}

/** A container restarts to migrate, and a managed VM reboots to get its new name. `before` uses the new names. */
export function findGuestRestartRefusals(
  before: LabRendering,
  after: LabRendering,
  renames: GuestRenames,
): readonly PlanRefusal[] {
  const renamed = new Set(renames.values())
  const restarted = Object.entries(after.guests ?? {}).filter(([host, { tool, node, vmid, keepsRunning }]) => {
    const old = before.guests?.[host]
    if (old?.vmid !== vmid || keepsRunning === true) return false
    const restarts = tool === 'pct' ? old.node !== node : renamed.has(host) && after.hosts[host]?.os !== 'other'
    return restarts && findRestartBlocker(after, host) === undefined
  })
  if (restarted.length === 0) return []
  const { guestOrder = [] } = after
  const [old, next] = [listRenderedGroups({ ...before, guestOrder }), listRenderedGroups(after)]
  const findImpact = createHostDowntimeModel(applyMinimumsDuringChange(old, next), {}, [])
  return restarted.flatMap(([host, { tool }]) => {
    const outages = findImpact(host).groups.filter(({ during, needs }) => during < needs)
    const groups = outages.map(({ group }) => group)
    if (canSpareGuestAfterSteps({ old, next }, { guest: host, groups })) return []

    return outages.map(({ group, before: up, during, needs }) => ({
      group,
      service: 'proxmox',
      part: formatGuestPartId(host),
      host,
      why: `${tool === 'pct' ? 'moving' : 'renaming'} ${host} restarts it, which reduces ${group} from ${up} to ${during} (needs ${needs})`,
      waysOut: [`give ${group} one more member that does not depend on ${host}`, acceptOutageHint(group)],
    }))
  })
}

interface BlockedRestart {
  readonly guest: string
  /** The groups that cannot spare the guest before the steps. */
  readonly groups: readonly Id[]
  /** The guest's current node, if it is known. */
  readonly nodes?: PerHost<string>
  readonly lost?: readonly string[]
}

/** Whether the restart only has to wait for the steps, because they give those services more members or remove them. */
export function canSpareGuestAfterSteps(
  { old, next }: { readonly old: readonly Group[]; readonly next: readonly RenderedGroup[] },
  { guest, groups, nodes = {}, lost = [] }: BlockedRestart,
): boolean {
  if (groups.length === 0) return true
  if (!old.every((group) => !groups.includes(group.id) || isServicePool(group))) return false

  // A new guest without files may be created only after the restart.
  const known = new Set(old.flatMap(({ members }) => members.map(({ host }) => host)))
  const reached = applyMinimumsDuringChange(next, old).map((group) =>
    isGroupWithoutFiles(group) ? { ...group, members: group.members.filter(({ host }) => known.has(host)) } : group,
  )
  const margins = createHostDowntimeModel(reached, nodes, lost)(guest).groups
  return margins.every(({ during, needs }) => during >= needs)
}

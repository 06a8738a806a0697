/** Refuses to move or rename a guest if its services or the minimums of its groups do not allow that. */
import type { PerHost, Renderer } from '../../../renderers/renderer.ts'
import type { GuestRenames } from '../bundle/guests/guest-renames.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { findRestartBlocker } from '../bundle/guests/storage-dependants.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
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
  const findImpact = createHostDowntimeModel(listRenderedGroups({ ...before, guestOrder }), {}, [])
  return restarted.flatMap(([host, { tool }]) =>
    findImpact(host)
      .groups.filter(({ during, needs }) => during < needs)
      .map(({ group, before: up, during, needs }) => ({
        group,
        service: 'proxmox',
        part: formatGuestPartId(host),
        host,
        why: `${tool === 'pct' ? 'moving' : 'renaming'} ${host} restarts it, which reduces ${group} from ${up} to ${during} (needs ${needs})`,
        waysOut: [`give ${group} one more member that does not depend on ${host}`, acceptOutageHint(group)],
      })),
  )
}

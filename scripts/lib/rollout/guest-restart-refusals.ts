/** Checks the restarts that moving or renaming a guest needs against the minimums of the groups. */
import type { GuestRenames } from '../bundle/guests/guest-renames.ts'
import { findRestartBlocker } from '../bundle/guests/storage-dependants.ts'
import { listRenderedAvailabilityGroups } from '../bundle/list-groups.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { acceptOutageHint } from './refusals.ts'
import type { RolloutPlanRefusal } from './rollout.ts'
import { createHostDowntimeModel } from './safety/host-downtime.ts'

/** A container restarts to migrate, and a managed VM reboots to get its new name. `before` uses the new names. */
export function findGuestRestartRefusals(
  before: LabRendering,
  after: LabRendering,
  renames: GuestRenames,
): readonly RolloutPlanRefusal[] {
  const renamed = new Set(renames.values())
  const restarted = Object.entries(after.guests ?? {}).filter(([host, { tool, node, vmid, keepsRunning }]) => {
    const old = before.guests?.[host]
    if (old?.vmid !== vmid || keepsRunning === true) return false
    const restarts = tool === 'pct' ? old.node !== node : renamed.has(host) && after.hosts[host]?.os !== 'other'
    return restarts && findRestartBlocker(after, host) === undefined
  })
  if (restarted.length === 0) return []
  const { guestOrder = [] } = after
  const findImpact = createHostDowntimeModel(listRenderedAvailabilityGroups({ ...before, guestOrder }), {}, [])
  return restarted.flatMap(([host, { tool }]) =>
    findImpact(host)
      .groups.filter(({ during, needs }) => during < needs)
      .map(({ group, before: up, during, needs }) => ({
        group,
        service: 'proxmox',
        part: `proxmox.guest.${host}`,
        host,
        why: `${tool === 'pct' ? 'moving' : 'renaming'} ${host} restarts it, which reduces ${group} from ${up} to ${during} (needs ${needs})`,
        waysOut: [`give ${group} one more member that does not depend on ${host}`, acceptOutageHint(group)],
      })),
  )
}

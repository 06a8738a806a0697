/** Probes the groups of services/groups.yaml for `quorate status`. */
import type { Id } from '../../../../renderers/renderer.ts'
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { isProbedGuestGroup } from '../../rollout/probed-guest-groups.ts'
import type { Session } from '../session.ts'
import { probeGuestEndpoints, type GuestEndpointHealth } from './endpoint-probe.ts'

export interface GuestGroupStatus {
  readonly minimum: number
  /** Keyed by guest. */
  readonly members: Readonly<Record<string, GuestEndpointHealth>>
}

/** Nodes in `unreachable` are not contacted. */
export async function queryGuestGroupStatus(
  session: Session,
  rendering: LabRendering,
  unreachable: ReadonlySet<string>,
): Promise<Readonly<Record<Id, GuestGroupStatus>>> {
  const groups = listRenderedAvailabilityGroups(rendering).filter(isProbedGuestGroup)
  const all = groups.map(async ({ id, minimum, members }) => {
    const results = members.map(
      async ({ host, endpoint }) => [host, await probeGuestEndpoints(session, [endpoint!], unreachable)] as const,
    )
    return [id, { minimum, members: Object.fromEntries(await Promise.all(results)) }] as const
  })
  return Object.fromEntries(await Promise.all(all))
}

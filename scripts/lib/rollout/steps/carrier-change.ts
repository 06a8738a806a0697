/**
 * Refuses to replace the service that carries an existing network, such as its VPN. The first host to switch would be
 * cut off from the others.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { RolloutPlanRefusal } from '../rollout.ts'

/** `carriers` are the services that carry networks. */
export function findNetworkCarrierChangeRefusals(
  before: LabRendering,
  after: LabRendering,
  carriers: readonly string[],
): readonly RolloutPlanRefusal[] {
  const carrierByNetwork = (side: LabRendering) =>
    new Map<Id, { service: string; part: string; host: string }>(
      listRenderedAvailabilityGroups(side).flatMap(({ id, members }) => {
        const [service = '', network = ''] = id.split('.')
        return carriers.includes(service) ? [[network, { service, part: id, host: members[0]?.host ?? '' }]] : []
      }),
    )
  const old = carrierByNetwork(before)
  return [...carrierByNetwork(after)].flatMap(([network, current]) => {
    const previous = old.get(network)?.service ?? current.service
    if (previous === current.service) return []
    const why = `"${network}" changes from ${previous} to ${current.service}, so the first node to switch would be cut off from the others`
    const hint = `give ${current.service} its own network and subnet, and move everything that uses "${network}" there (for a quorum, by adding a second link); remove "${network}" in a later commit`
    return [{ ...current, group: null, why, waysOut: [hint] }]
  })
}

/** A network whose carrier changes in place: the first host that moved would hear nobody. */
import type { Id } from '../../../../renderers/renderer.ts'
import { groupsOf } from '../../bundle/groups-of.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import type { Refusal } from '../rollout.ts'

/** `carriers`: the services that carry networks. */
export function otherCarriers(before: Rendering, after: Rendering, carriers: readonly string[]): readonly Refusal[] {
  const carried = (side: Rendering) =>
    new Map<Id, { service: string; part: string; host: string }>(
      groupsOf(side).flatMap(({ id, members }) => {
        const [service = '', network = ''] = id.split('.')
        return carriers.includes(service) ? [[network, { service, part: id, host: members[0]?.host ?? '' }]] : []
      }),
    )
  const old = carried(before)
  return [...carried(after)].flatMap(([network, now]) => {
    const was = old.get(network)?.service ?? now.service
    if (was === now.service) return []
    const why = `"${network}" goes from ${was} to ${now.service}, and the first node that moves would be cut off from the others`
    const way = `give ${now.service} a network and a subnet of its own, and move what uses "${network}" there, a quorum by a second link; take "${network}" out in a later commit`
    return [{ ...now, group: null, why, waysOut: [way] }]
  })
}

import { errorFinding, keyErrorFinding, serviceLabPath, type Finding, type Lab } from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { findWatchdogRisk } from './watchdog-problems.ts'

export function validatePveHaDefinition(lab: Lab, { ha, storage = {} }: ProxmoxService): readonly Finding[] {
  if (ha === undefined) return []
  const guests = Object.values(lab.hosts).flatMap(({ name, guest }) => (guest === null ? [] : [name]))
  const nodeNames = proxmoxNodes(lab).map(({ name }) => name)
  const resources = Object.keys(ha.resources)
  const unknownGuests = resources
    .filter((name) => !guests.includes(name))
    .map((name) => {
      const at = serviceLabPath('proxmox', 'ha', 'resources', name)
      return keyErrorFinding(
        'unknown-guest',
        at,
        `there is no guest "${name}"`,
        formatDidYouMeanHelp(name, guests, 'guest'),
      )
    })
  const unknownStorages = Object.entries(ha.resources).flatMap(([name, { storage: id }]) => {
    if (id === undefined || Object.hasOwn(storage, id)) return []
    const at = serviceLabPath('proxmox', 'ha', 'resources', name, 'storage')
    const help = formatDidYouMeanHelp(id, Object.keys(storage), 'storage in services/proxmox.yaml')
    return [errorFinding('unknown-storage', at, `there is no storage "${id}"`, help)]
  })
  const placementByGuest = new Map<string, string>()
  const placement = Object.entries(ha.placement ?? {}).flatMap(([placementName, { guests: placedGuests, nodes }]) => [
    ...placedGuests.flatMap((name, index) => {
      const at = serviceLabPath('proxmox', 'ha', 'placement', placementName, 'guests', index)
      if (!resources.includes(name)) {
        const message = `"${name}" is not an HA resource, so it cannot have a placement`
        return [
          errorFinding(
            'placed-without-ha',
            at,
            message,
            formatDidYouMeanHelp(name, resources, 'guest under "resources"'),
          ),
        ]
      }
      const other = placementByGuest.get(name)
      placementByGuest.set(name, placementName)
      if (other === undefined) return []
      const message = `${name} is already in the placement "${other}", and Proxmox VE uses only one placement per guest`
      return [errorFinding('placed-twice', at, message, 'list the guest in only one of the two placements')]
    }),
    ...Object.keys(nodes)
      .filter((name) => !nodeNames.includes(name))
      .map((name) => {
        const at = serviceLabPath('proxmox', 'ha', 'placement', placementName, 'nodes', name)
        return keyErrorFinding(
          'unknown-node',
          at,
          `there is no Proxmox VE node "${name}"`,
          formatDidYouMeanHelp(name, nodeNames, 'node'),
        )
      }),
  ])
  return [
    ...unknownGuests,
    ...unknownStorages,
    ...placement,
    ...findWatchdogRisk(lab, 'ha-arms-watchdog', serviceLabPath('proxmox', 'ha', 'resources')),
  ]
}

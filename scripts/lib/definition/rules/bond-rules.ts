/** Checks the bonds of physical ports. */
import { hostLabPath, type Host } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

/** A bond must have its own name, be in a physical network, and use ports that nothing else uses. */
export function validateNicBondDefinitions({ lab }: PartiallyResolvedLab): readonly Finding[] {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  return nodes.flatMap((node) =>
    Object.values(node.addresses).flatMap(({ network, port, bond }) => {
      if (bond === undefined) return []
      const at = hostLabPath(node, 'addresses', network, 'bond')
      if (lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is not a physical network, so it cannot use a bond`
        return [keyErrorFinding('bond-not-physical', at, message, 'remove "bond:"')]
      }
      const name = port?.split('.')[0] ?? ''
      if (bond.ports.includes(name)) {
        const location = hostLabPath(node, 'addresses', network, 'port')
        const message = `"${name}" is a member of the bond, so it cannot also be the bond's name`
        return [errorFinding('bond-without-name', location, message, 'give the bond its own name, for example bond0')]
      }
      return bond.ports.flatMap((memberPort, index) => {
        const owner = findPortOwner(node, memberPort, name)
        if (owner === null) return []
        const location = hostLabPath(node, 'addresses', network, 'bond', 'ports', index)
        const message = `"${memberPort}" is already ${owner} on "${node.name}"`
        return [errorFinding('bond-port-taken', location, message, 'list the NICs that are cabled for this bond')]
      })
    }),
  )
}

/**
 * Describes what else uses a port: another network directly, or another network's bond. A VLAN on the same bond may
 * list the bond's ports again.
 */
function findPortOwner(node: Host, port: string, bond: string): string | null {
  for (const { network, port: attachedPort, bond: other } of Object.values(node.addresses)) {
    if (attachedPort === port || attachedPort?.startsWith(`${port}.`) === true)
      return `the port of network "${network}"`
    if (attachedPort?.split('.')[0] !== bond && other?.ports.includes(port) === true)
      return `in the bond of network "${network}"`
  }
  return null
}

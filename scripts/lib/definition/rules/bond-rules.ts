/** Physical ports that work as one. */
import { hostPlace, type Host } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { mistake, mistakenKey } from '../../../../renderers/shared/model/mistake.ts'
import type { Draft } from '../resolve/draft.ts'

/** A bond has a name of its own, is in a physical network, and has ports that nobody else has. */
export function bondsFit({ lab }: Draft): readonly Finding[] {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  return nodes.flatMap((node) =>
    Object.values(node.addresses).flatMap(({ network, port, bond }) => {
      if (bond === undefined) return []
      const at = hostPlace(node, 'addresses', network, 'bond')
      if (lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is no physical network: it has an interface of its own on every node`
        return [mistakenKey('bond-not-physical', at, message, 'remove "bond:"')]
      }
      const name = port?.split('.')[0] ?? ''
      if (bond.ports.includes(name)) {
        const place = hostPlace(node, 'addresses', network, 'port')
        const message = `"${name}" is one of the ports of the bond, and the bond needs a name of its own`
        return [mistake('bond-without-name', place, message, 'name the bond, e.g. bond0')]
      }
      return bond.ports.flatMap((each, index) => {
        const owner = ownerOf(node, each, name)
        if (owner === null) return []
        const place = hostPlace(node, 'addresses', network, 'bond', 'ports', index)
        const message = `"${each}" is already ${owner} on "${node.name}"`
        return [mistake('bond-port-taken', place, message, 'name the ports that the cables of this bond are in')]
      })
    }),
  )
}

/** Who else has a port: a network by itself, or the bond of another one. A VLAN on the same bond may name its ports again. */
function ownerOf(node: Host, port: string, bond: string): string | null {
  for (const { network, port: own, bond: other } of Object.values(node.addresses)) {
    if (own === port || own?.startsWith(`${port}.`) === true) return `the port of network "${network}"`
    if (own?.split('.')[0] !== bond && other?.ports.includes(port) === true)
      return `in the bond of network "${network}"`
  }
  return null
}

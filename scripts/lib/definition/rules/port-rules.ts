/** Checks the physical ports of the nodes. */
import { hostLabPath, networkLabPath } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

/**
 * A node needs a `port` in each physical network, and must not use a port twice. `port` and `line` are not allowed in
 * other networks.
 */
export function validateNodeNicAssignments(draft: PartiallyResolvedLab): readonly Finding[] {
  const nodes = Object.values(draft.lab.hosts).filter(({ kind }) => kind === 'node')
  const taken = new Map(generatedInterfaceNames(draft))
  return nodes.flatMap((node) => {
    const owners = new Map<string, string>()
    return Object.values(node.addresses).flatMap(({ network, port, line, gateways }) => {
      const attachmentAt = hostLabPath(node, 'addresses', network)
      const at = hostLabPath(node, 'addresses', network, 'port')
      if (draft.lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is not a physical network, so "port:" does not apply`
        const lineMessage = `"${network}" is not a physical network, so "line:" does not apply`
        const lineAt = hostLabPath(node, 'addresses', network, 'line')
        return [
          ...(port === null ? [] : [keyErrorFinding('port-not-physical', at, message, 'remove "port:"')]),
          ...(line === null ? [] : [keyErrorFinding('line-not-physical', lineAt, lineMessage, 'remove "line:"')]),
        ]
      }
      if (port === null) {
        const message = `"${node.name}" has no port for the physical network "${network}"`
        return [
          keyErrorFinding('port-missing', attachmentAt, message, 'add "port:", for example { port: eno1, address: … }'),
        ]
      }
      // A bridge without a physical port can only connect guests to each other. That cannot be intended if the node has
      // a gateway in this network or is managed through it.
      const isForGuests = gateways.length === 0 && network !== draft.lab.management.network
      if (port === draft.lab.networks[network]!.bridge && isForGuests) return []
      const owner = taken.get(port) ?? owners.get(port)
      owners.set(port, owner ?? `the port of network "${network}"`)
      if (owner === undefined) return []
      return [
        errorFinding(
          'port-taken',
          at,
          `"${port}" is already ${owner} on "${node.name}"`,
          'use the NIC that is connected to this network',
        ),
      ]
    })
  })
}

/** The interface and bridge names that the lab creates on every node. */
function generatedInterfaceNames(draft: PartiallyResolvedLab): readonly (readonly [string, string])[] {
  return Object.values(draft.lab.networks).flatMap(({ name, carrier, interface: interfaceName, bridge }) => [
    ...(interfaceName === null || carrier === 'physical'
      ? []
      : [[interfaceName, `the interface of network "${name}" (${networkLabPath(name).file})`] as const]),
    ...(bridge === null ? [] : [[bridge, `the bridge of network "${name}" (${networkLabPath(name).file})`] as const]),
  ])
}

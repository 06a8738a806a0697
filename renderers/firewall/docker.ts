/** Applies a host's flows to the ports that Docker publishes, which pass the forward hook and not the input hook. */
import type { Host, Lab } from '../renderer.ts'
import { buildNftOriginalPortMatches } from '../shared/formats/nft-match.ts'
import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { unique } from '../shared/collections.ts'

/** Returns the lab's interfaces that are named like Docker's bridges. */
export function listDockerLookalikes(lab: Lab, host: Host): readonly string[] {
  const names = Object.values(lab.networks).flatMap(({ name, bridge }) =>
    host.kind === 'node' ? [bridge, nodeInterfaceNameForNetwork(lab, host, name)] : [],
  )
  return unique(names.flatMap((name) => (name !== null && /^(?:br-|docker)/.test(name) ? [name] : [])))
}

/** Docker has already replaced the destination port, so the statements must match the original one. */
export function publishedPortStatements(accepts: readonly string[]): readonly string[] {
  return accepts.flatMap((statement) => {
    const [portMatch, protocol = '', ports = ''] = /\b(tcp|udp) dport \{ ([^}]+) \}/.exec(statement) ?? []
    if (portMatch === undefined) return []
    return buildNftOriginalPortMatches(protocol, ports.split(', ')).map((match) =>
      statement.replace(portMatch, `ct status dnat ${match}`),
    )
  })
}

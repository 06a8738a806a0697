/** Checks networks that are a VLAN on a bridge. */
import {
  hostLabPath,
  listNodes,
  networkLabPath,
  type Host,
  type Lab,
  type Network,
} from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { findUntaggedNetwork, nodeBridgeName } from '../../../../renderers/shared/network/guest-networks.ts'
import { findNodeMtu } from '../../../../renderers/shared/network/mesh.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

export function validateVlans({ lab }: PartiallyResolvedLab): readonly Finding[] {
  return Object.values(lab.networks).flatMap((network) => {
    const { name, bridge, vlan, carrier, mtu } = network
    if (vlan === undefined) return []
    const at = networkLabPath(name, 'vlan')
    if (bridge === null) {
      const help = `add "bridge: vmbr0"; for a VLAN without guests, remove "vlan" and write "port: eno1.${vlan}" on each node`
      return [keyErrorFinding('vlan-without-bridge', at, `the VLAN "${name}" has no bridge`, help)]
    }
    const untagged = findUntaggedNetwork(lab, network)
    if (carrier !== 'physical' || (untagged !== undefined && untagged.carrier !== 'physical')) {
      const message = `the VLAN "${name}" is on a VPN, but Proxmox VE passes tagged traffic only to physical ports`
      return [keyErrorFinding('vlan-not-physical', at, message, 'remove "vlan", and give the network its own bridge')]
    }
    const bridgeMtu = untagged?.mtu ?? 1500
    if (untagged !== undefined && mtu !== null && mtu > bridgeMtu && !isMtuRaised(lab, untagged.name, mtu)) {
      const message = `"${name}" is a VLAN on the bridge of "${untagged.name}", whose MTU is only ${bridgeMtu}`
      return [errorFinding('mtu-too-large', networkLabPath(name, 'mtu'), message, `write  mtu: ${bridgeMtu}`)]
    }
    return listNodes(lab).flatMap((node) => [
      ...checkPortIsFree(lab, node, network),
      ...checkNameLengths(node, network),
    ])
  })
}

function isMtuRaised(lab: Lab, network: string, mtu: number): boolean {
  const nodes = listNodes(lab, network)
  return nodes.length > 0 && nodes.every((node) => findNodeMtu(lab, node, network) >= mtu)
}

/**
 * Proxmox VE moves PORT.TAG into a bridge of its own when a tagged guest starts (pve-common 9.2.1, Network.pm). An
 * address on that port would stop working.
 */
function checkPortIsFree(lab: Lab, node: Host, network: Network): readonly Finding[] {
  const parent = node.addresses[findUntaggedNetwork(lab, network)?.name ?? '']?.port ?? null
  const port = `${parent}.${network.vlan}`
  const other = Object.values(node.addresses).find((each) => each.port === port && each.network !== network.name)
  if (parent === null || other === undefined) return []
  const message = `${port} is the port of "${other.network}" on "${node.name}", but Proxmox VE needs it for the guests in "${network.name}"`
  const help = `describe the VLAN once: remove "${network.name}", and give "${other.network}" the keys  bridge: ${network.bridge}  and  vlan: ${network.vlan}`
  return [errorFinding('port-taken', hostLabPath(node, 'addresses', other.network, 'port'), message, help)]
}

function checkNameLengths(node: Host, network: Network): readonly Finding[] {
  const port = node.addresses[network.name]?.port ?? null
  const tooLong = [port, nodeBridgeName(network, port)].find((name) => name !== null && name.length > 15)
  if (tooLong === undefined) return []
  const message = `the interface of "${network.name}" would be named "${tooLong}", but Linux allows at most 15 characters`
  const help = `add  vlanAware: [${network.bridge}]  to services/interfaces.yaml, and write  port: ${network.bridge}.${network.vlan}`
  return [keyErrorFinding('interface-name-too-long', hostLabPath(node, 'addresses', network.name), message, help)]
}

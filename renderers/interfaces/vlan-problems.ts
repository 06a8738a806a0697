import { errorFinding, hostLabPath, isAsFound, type Finding, type Host, type Lab } from '../renderer.ts'
import { nodeBridgeName } from '../shared/network/guest-networks.ts'
import { extraIfupdownOptionsForNode } from './extra-options.ts'

/**
 * Checks that a node's port in a VLAN fits the bridge. A device such as eno1.20 takes the VLAN's frames before the
 * bridge sees them. That cuts off the guests of a VLAN-aware bridge. On any other bridge Proxmox VE creates that
 * device, which cuts off vmbr0.20.
 */
export function validateVlanPorts(lab: Lab, host: Host): readonly Finding[] {
  if (host.kind !== 'node' || isAsFound(lab, host.name, '/etc/network/interfaces')) return []
  return Object.values(host.addresses).flatMap(({ network: name, port }) => {
    const network = lab.networks[name]
    if (network?.vlan === undefined || network.bridge === null) return []
    const { bridge, vlan } = network
    const isManaged = Object.keys(host.addresses).some((other) => {
      return lab.networks[other]?.bridge === bridge && lab.networks[other].vlan === undefined
    })
    const lines = extraIfupdownOptionsForNode(lab, host.name)?.[bridge] ?? []
    const isAware = isVlanAware(lines)
    const at = hostLabPath(host, 'addresses', name)
    if (isAware && nodeBridgeName(network, port) !== null) {
      const message = `${bridge} is VLAN-aware on ${host.name}, so ${port} would disconnect the guests in "${name}"`
      return [errorFinding('vlan-port', at, message, `write  port: ${bridge}.${vlan}`)]
    }
    if (isAware || !isManaged || port !== `${bridge}.${vlan}`) return []
    const message = `${bridge} is not VLAN-aware on ${host.name}, so ${port} would stop working when a guest in "${name}" starts`
    const help = `remove "port:", or add the lines "bridge-vlan-aware yes" and "bridge-vids 2-4094" for ${bridge} of ${host.name} under "options" in services/interfaces.yaml`
    return [errorFinding('vlan-port', at, message, help)]
  })
}

export function isVlanAware(lines: readonly string[]): boolean {
  return lines.some((line) => /^bridge[-_]vlan[-_]aware (?:yes|on|1)$/.test(line))
}

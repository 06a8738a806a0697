import { nodeNetworkBonds } from './bonds.ts'
import {
  warningFinding,
  hostLabPath,
  isAsFound,
  isHostSelected,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { extraIfupdownOptionsForNode } from './extra-options.ts'

/**
 * Name patterns of virtual ports, each with the ifupdown2 options that create such a port
 * (ifupdown-addons-interfaces(5)). A VLAN named like eno1.100 needs no options.
 */
const virtualPortHints: readonly (readonly [name: RegExp, lines: string])[] = [
  [/^vlan\d/, '"vlan-raw-device eno1"'],
  [/^wg/, '"pre-up ip link add $IFACE type wireguard" and "pre-up wg setconf $IFACE /etc/wireguard/$IFACE.conf"'],
]

/**
 * Warns if a node uses a virtual port, such as a bond, that no lab file defines. The renderer writes only the port's
 * name, and ifupdown2 sets a bond without members down (3.0.0). This is only a warning, because a file outside the lab
 * may define the port.
 */
export function warnOfUndefinedVirtualInterfaces(lab: Lab, host: Host): readonly Finding[] {
  if (host.kind !== 'node' || isAsFound(lab, host.name, '/etc/network/interfaces')) return []
  const bonds = nodeNetworkBonds(host).map(({ name }) => name)
  return Object.values(host.addresses).flatMap(({ network, port }) => {
    if (port === null || isPortDefined(lab, host, port)) return []
    const [name = port] = port.split('.')
    if (/^(?:bond|team)/.test(name)) {
      if (bonds.includes(name) || isPortDefined(lab, host, name)) return []
      const bondMessage = `the lab does not list the ports of "${name}", so ${host.name} will lose this network unless a file on the host defines them`
      const bondHelp = 'list them next to "port:", for example  bond: { ports: [eno1, eno2] }'
      return [warningFinding('port-not-made', hostLabPath(host, 'addresses', network, 'port'), bondMessage, bondHelp)]
    }
    const lines = virtualPortHints.find(([pattern]) => pattern.test(port))?.[1]
    if (lines === undefined) return []
    const file = `/etc/network/interfaces.d/${port}`
    const message = `"${port}" is not a physical NIC and the lab does not define it, so ${host.name} will lose this network unless a file on the host defines it`
    const help = `add ${file} for ${host.name} as a custom file (services/custom.yaml), containing "iface ${port} inet manual" with ${lines}`
    return [warningFinding('port-not-made', hostLabPath(host, 'addresses', network, 'port'), message, help)]
  })
}

/** Options that create an interface. */
const creatingOptionPattern = /^(?:ovs[_-]type|vlan[_-]raw[_-]device|bond[_-]slaves|slaves|link[_-]type|pre-up) /

/** Also searches custom files, because ifupdown2 merges the stanzas of an interface from all files. */
function isPortDefined(lab: Lab, host: Host, port: string): boolean {
  if ((extraIfupdownOptionsForNode(lab, host.name)?.[port] ?? []).some((line) => creatingOptionPattern.test(line)))
    return true
  const stanza = new RegExp(String.raw`^\s*iface\s+${port.replaceAll('.', String.raw`\.`)}\s`, 'm')
  return Object.entries(lab.files).some(([path, text]) => {
    const [folder = '', ...rest] = path.split('/')
    return isHostSelected(host, [folder]) && rest.join('/').startsWith('etc/network/interfaces.d/') && stanza.test(text)
  })
}

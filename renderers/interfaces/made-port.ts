import { bondsOf } from './bonds.ts'
import { doubt, hostPlace, isAsFound, isMeant, type Finding, type Host, type Lab } from '../renderer.ts'
import { ownLines } from './own-lines.ts'

/**
 * Ports that are no hardware, by their names, and what of ifupdown2's makes them (ifupdown-addons-interfaces(5)). A VLAN named like eno1.100 needs no word.
 */
const made: readonly (readonly [name: RegExp, lines: string])[] = [
  [/^vlan\d/, '"vlan-raw-device eno1"'],
  [/^wg/, '"pre-up ip link add $IFACE type wireguard" and "pre-up wg setconf $IFACE /etc/wireguard/$IFACE.conf"'],
]

/**
 * Ports of a node that somebody has to make, where no file of the lab's does: the service writes their name alone, and ifupdown2 sets a bond down whose ports
 * nobody names (3.0.0). A doubt, for the host may have such a file of which the lab knows nothing.
 */
export function madePorts(lab: Lab, host: Host): readonly Finding[] {
  if (host.kind !== 'node' || isAsFound(lab, host.name, '/etc/network/interfaces')) return []
  const bonds = bondsOf(host).map(({ name }) => name)
  return Object.values(host.addresses).flatMap(({ network, port }) => {
    if (port === null || isDescribed(lab, host, port)) return []
    const [name = port] = port.split('.')
    if (/^(?:bond|team)/.test(name)) {
      if (bonds.includes(name) || isDescribed(lab, host, name)) return []
      const what = `the lab does not say which ports "${name}" has: ${host.name} loses this network, unless a file of its own says so`
      const say = 'name them beside "port:", for example  bond: { ports: [eno1, eno2] }'
      return [doubt('port-not-made', hostPlace(host, 'addresses', network, 'port'), what, say)]
    }
    const lines = made.find(([known]) => known.test(port))?.[1]
    if (lines === undefined) return []
    const file = `/etc/network/interfaces.d/${port}`
    const message = `"${port}" is no port of the hardware, and no file of the lab says how it is made: where ${host.name} has none either, it loses this network`
    const help = `have ${file} of ${host.name} say "iface ${port} inet manual" with ${lines}, as a file of your own (services/custom.yaml)`
    return [doubt('port-not-made', hostPlace(host, 'addresses', network, 'port'), message, help)]
  })
}

/** Options that create an interface. */
const creates = /^(?:ovs[_-]type|vlan[_-]raw[_-]device|bond[_-]slaves|slaves|link[_-]type|pre-up) /

/** ifupdown2 puts together what all files say of an interface. */
function isDescribed(lab: Lab, host: Host, port: string): boolean {
  if ((ownLines(lab, host.name)?.[port] ?? []).some((line) => creates.test(line))) return true
  const stanza = new RegExp(String.raw`^\s*iface\s+${port.replaceAll('.', String.raw`\.`)}\s`, 'm')
  return Object.entries(lab.files).some(([path, text]) => {
    const [whose = '', ...rest] = path.split('/')
    return isMeant(host, [whose]) && rest.join('/').startsWith('etc/network/interfaces.d/') && stanza.test(text)
  })
}

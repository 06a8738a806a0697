/** Interfaces of the lab whose names are reserved for the detours of a tunnel: wg-2 beside wg. */
import {
  doubt,
  hostPlace,
  mistake,
  networkPlace,
  nodesIn,
  type Finding,
  type Host,
  type Lab,
  type Place,
} from '../renderer.ts'
import { detourName } from './own-interfaces.ts'
import type { WireguardService } from './schema.ts'
import { highestId } from './settings.ts'

interface NamedInterface {
  readonly name: string
  readonly network: string
  readonly node: Host
  readonly isTunnel: boolean
  readonly at: Place
}

/** One finding for each name that collides with the tunnel of `network` on a node that has both. */
export function nameProblems(lab: Lab, service: WireguardService, network: string): readonly Finding[] {
  const found = nodesIn(lab, network)
    .flatMap((node) => interfacesOn(lab, node))
    .flatMap((other) => collision(lab, service, network, other) ?? [])
  // An error on one node counts for more than a warning on another.
  const errorsLast = found.toSorted((a, b) => Number(a.severity === 'error') - Number(b.severity === 'error'))
  return [...new Map(errorsLast.map((finding) => [JSON.stringify(finding.at), finding])).values()]
}

function interfacesOn(lab: Lab, node: Host): readonly NamedInterface[] {
  return Object.values(node.addresses).flatMap(({ network, port }) => {
    const { interface: own = null, bridge = null, carrier } = lab.networks[network] ?? {}
    const names = [
      {
        name: own,
        isTunnel: carrier === 'wireguard',
        at: own === network ? networkPlace(network) : networkPlace(network, 'interface'),
      },
      { name: bridge, isTunnel: false, at: networkPlace(network, 'bridge') },
      { name: port, isTunnel: false, at: hostPlace(node, 'addresses', network, 'port') },
    ]
    return names.flatMap(({ name, ...rest }) => (name === null ? [] : [{ name, network, node, ...rest }]))
  })
}

function collision(lab: Lab, service: WireguardService, network: string, other: NamedInterface): Finding | null {
  const main = lab.networks[network]?.interface ?? network
  const number = other.name.startsWith(`${main}-`) ? other.name.slice(main.length + 1) : ''
  if (!/^\d+$/.test(number)) return null
  const { detours = false, keys } = service.networks[network] ?? {}
  const subject = `the interface ${other.name} of "${other.network}"`
  const help = `choose a name other than ${main}-NUMBER, for example ${main}${number}; if "${other.network}" is a VPN that is already deployed, remove it and deploy first`
  const peer = nodesIn(lab, network).find(
    ({ name, id }) => name !== other.node.name && detourName(main, { id: id ?? 0 }) === other.name,
  )
  if (detours && peer !== undefined)
    return mistake(
      'name-of-a-detour',
      other.at,
      `${subject} has the name that "${network}" needs for its detour over ${peer.name}`,
      help,
    )
  if (other.isTunnel) {
    const message = `${subject} has a name that is reserved for detours of "${network}", and a host that was deployed by an older quorate deletes it whenever ${main} is reloaded`
    // Imported tunnels have "keys: secrets". They run from their own files, which delete nothing.
    return keys === 'secrets'
      ? doubt('name-of-a-detour', other.at, message, help)
      : mistake('name-of-a-detour', other.at, message, help)
  }
  if (!detours || number.startsWith('0') || Number(number) > highestId) return null
  return doubt(
    'name-of-a-detour',
    other.at,
    `${subject} has a name that is reserved for detours of "${network}", so babeld runs on it too`,
    help,
  )
}

/** Finds interfaces whose names are reserved for a tunnel's detour interfaces, such as wg-2 next to wg. */
import {
  warningFinding,
  hostLabPath,
  errorFinding,
  networkLabPath,
  listNodes,
  type Finding,
  type Host,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { wireguardRerouteInterfaceName } from './detour-interfaces.ts'
import type { WireguardService } from './schema.ts'
import { maxNodeIdForWireguardRerouting } from './settings.ts'

interface NamedInterface {
  readonly name: string
  readonly network: string
  readonly node: Host
  readonly isTunnel: boolean
  readonly at: LabPath
}

/** Returns one finding per name that collides with the tunnel of `network` on a node that has both. */
export function findWireguardInterfaceNameClashes(
  lab: Lab,
  service: WireguardService,
  network: string,
): readonly Finding[] {
  const findings = listNodes(lab, network)
    .flatMap((node) => nodeInterfaces(lab, node))
    .flatMap((other) => checkNameCollision(lab, service, network, other) ?? [])
  // An error on one node takes precedence over a warning on another.
  const errorsLast = findings.toSorted((a, b) => Number(a.severity === 'error') - Number(b.severity === 'error'))
  return [...new Map(errorsLast.map((finding) => [JSON.stringify(finding.at), finding])).values()]
}

function nodeInterfaces(lab: Lab, node: Host): readonly NamedInterface[] {
  return Object.values(node.addresses).flatMap(({ network, port }) => {
    const { interface: interfaceName = null, bridge = null, carrier } = lab.networks[network] ?? {}
    const names = [
      {
        name: interfaceName,
        isTunnel: carrier === 'wireguard',
        at: interfaceName === network ? networkLabPath(network) : networkLabPath(network, 'interface'),
      },
      { name: bridge, isTunnel: false, at: networkLabPath(network, 'bridge') },
      { name: port, isTunnel: false, at: hostLabPath(node, 'addresses', network, 'port') },
    ]
    return names.flatMap(({ name, ...rest }) => (name === null ? [] : [{ name, network, node, ...rest }]))
  })
}

function checkNameCollision(
  lab: Lab,
  service: WireguardService,
  network: string,
  other: NamedInterface,
): Finding | null {
  const main = lab.networks[network]?.interface ?? network
  const suffix = other.name.startsWith(`${main}-`) ? other.name.slice(main.length + 1) : ''
  if (!/^\d+$/.test(suffix)) return null
  const { detours = false, keys } = service.networks?.[network] ?? {}
  const subject = `the interface ${other.name} of "${other.network}"`
  const help = `choose a name other than ${main}-NUMBER, for example ${main}${suffix}; if "${other.network}" is a VPN that is already deployed, remove it and deploy first`
  const peer = listNodes(lab, network).find(
    ({ name, id }) => name !== other.node.name && wireguardRerouteInterfaceName(main, { id: id ?? 0 }) === other.name,
  )
  if (detours && peer !== undefined)
    return errorFinding(
      'name-of-a-detour',
      other.at,
      `${subject} has the name that "${network}" needs for rerouting through ${peer.name}`,
      help,
    )
  if (other.isTunnel) {
    const message = `${subject} has a name that is reserved for the rerouting interfaces of "${network}", and hosts deployed by an older version of quorate delete it whenever ${main} is reloaded`
    // For an imported tunnel ("keys: secrets"), the clash is only a warning. Such a tunnel runs from its original
    // files, which delete no interface.
    return keys === 'secrets'
      ? warningFinding('name-of-a-detour', other.at, message, help)
      : errorFinding('name-of-a-detour', other.at, message, help)
  }
  if (!detours || suffix.startsWith('0') || Number(suffix) > maxNodeIdForWireguardRerouting) return null
  return warningFinding(
    'name-of-a-detour',
    other.at,
    `${subject} has a name that is reserved for the rerouting interfaces of "${network}", so babeld also runs on it`,
    help,
  )
}

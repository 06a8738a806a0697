/** Whether a network is there, and is what a requirement asks of it. */
import {
  builtinGroups,
  hostsOf,
  unknownHosts,
  type Lab,
  type Network,
  type Verdict,
} from '../../../renderers/renderer.ts'
import { remedyForName } from '../../../renderers/shared/nearest.ts'
import { isPrivate } from '../../../renderers/shared/network/subnet.ts'
import { having } from './having.ts'
import { isOf, type Scene } from './scene.ts'

/** As base.schema.json describes it. */
export interface AskedNetwork {
  readonly name: string
  readonly sharedBy?: readonly string[]
  readonly isolated?: true
  readonly onlyFor?: string
}

export function networkVerdict(asked: AskedNetwork, scene: Scene): Verdict {
  const { lab } = scene
  const network = Object.hasOwn(lab.networks, asked.name) ? lab.networks[asked.name] : undefined
  if (network === undefined) {
    const help = remedyForName(asked.name, Object.keys(lab.networks), 'network in networks.yaml')
    return { holds: false, found: `there is no network "${asked.name}"`, help }
  }
  const against = [
    asked.sharedBy === undefined ? null : notShared(lab, network, asked.sharedBy),
    asked.isolated === undefined ? null : notIsolated(lab, network),
    asked.onlyFor === undefined ? null : notOnlyFor(scene, network, asked.onlyFor),
  ].find((verdict) => verdict !== null)
  return against ?? { holds: true, found: `the lab has the network "${network.name}"`, help: '' }
}

/** Names that stand for no host, as a verdict; null where there is none. A lab without guests may speak of them. */
export function nobody(lab: Lab, names: readonly string[]): Verdict | null {
  const [unknown] = unknownHosts(lab, names).filter((name) => !builtinGroups.some((group) => group === name))
  if (unknown === undefined) return null
  const help = remedyForName(unknown, [...Object.keys(lab.hosts), ...builtinGroups], 'host')
  return { holds: false, found: `there is no host and no group "${unknown}"`, help }
}

function notShared(lab: Lab, { name }: Network, by: readonly string[]): Verdict | null {
  const without = hostsOf(lab, by).filter(({ addresses }) => !Object.hasOwn(addresses, name))
  if (without.length === 0) return nobody(lab, by)
  const names = without.map((host) => host.name)
  return {
    holds: false,
    found: `${having(names)} no address in "${name}"`,
    help: `give ${names.join(', ')} an address in "${name}"`,
  }
}

/** Only who is let in by a key hears a VPN; in a physical network, addresses and gateways tell. */
function notIsolated(lab: Lab, { name, carrier }: Network): Verdict | null {
  if (carrier !== 'physical') return null
  const open = Object.values(lab.hosts).filter(({ addresses }) => {
    const attachment = addresses[name]
    return (
      attachment !== undefined &&
      (attachment.gateways.length > 0 || attachment.addresses.some(({ ip }) => !isPrivate(ip)))
    )
  })
  if (open.length === 0) return null
  const found = `"${name}" is a physical network in which ${having(open.map((host) => host.name))} a gateway or a public address`
  return {
    holds: false,
    found,
    help: 'let a VPN carry it (carrier: in networks.yaml), or use private addresses without a gateway',
  }
}

function notOnlyFor({ groups }: Scene, { name }: Network, service: string): Verdict | null {
  const uses = [...groups.values()].flatMap(({ id, members }) =>
    members.flatMap(({ needs }) =>
      needs
        .flat()
        .flatMap((need) => (need.startsWith('net:') ? [{ id, network: need.slice(4, need.indexOf('@')) }] : [])),
    ),
  )
  const own = uses.filter(({ id }) => isOf(id, service))
  if (own.length === 0) {
    return {
      holds: false,
      found: `no service "${service}" uses a network of this lab`,
      help: 'name a service that the lab runs',
    }
  }
  const astray = own.find(({ network }) => network !== name)
  if (astray !== undefined) {
    const help = `let ${service} use "${name}" alone`
    return { holds: false, found: `${astray.id} uses the network "${astray.network}"`, help }
  }
  const stranger = uses.find(({ id, network }) => network === name && !isOf(id, service))
  if (stranger === undefined) return null
  return { holds: false, found: `${stranger.id} uses "${name}", too`, help: `give ${stranger.id} another network` }
}

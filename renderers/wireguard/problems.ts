import {
  hostPlace,
  mistake,
  networkPlace,
  nodesIn,
  serviceOf,
  servicePlace,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { carrierProblems, uncarried, wayProblems } from '../shared/network/vpn-problems.ts'
import { nameProblems } from './name-problems.ts'
import type { WireguardService } from './schema.ts'
import { endpointFor, highestId, settings } from './settings.ts'

/** IPv4, UDP and WireGuard's own. */
const headerBytes = 60

export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<WireguardService>(lab, 'wireguard')
  if (service === null) return uncarried(lab, 'wireguard', [])
  const names = Object.keys(service.networks)
  const found = [
    ...wayProblems(lab, 'wireguard', service.over, servicePlace('wireguard', 'over')),
    ...names.flatMap((name) => carrierProblems(lab, 'wireguard', name, service.over, headerBytes)),
    ...uncarried(lab, 'wireguard', names),
  ]
  if (found.some(({ severity }) => severity === 'error')) return found
  return [
    ...found,
    ...names.flatMap((name) => [
      ...bridged(lab, name),
      ...ports(service, name),
      ...detours(lab, service, name),
      ...nameProblems(lab, service, name),
    ]),
    ...strangers(lab),
  ]
}

function bridged(lab: Lab, name: string): readonly Finding[] {
  const { bridge, router, virtual } = lab.networks[name]!
  const key = bridge !== null ? 'bridge' : router.length > 0 ? 'router' : virtual === undefined ? null : 'virtual'
  if (key === null) return []
  const message = `WireGuard carries only the nodes' own addresses, so "${name}" can have no bridge and no address that moves`
  return [mistake('routed-only', networkPlace(name, key), message, 'remove it, or let tinc carry this network')]
}

function ports({ networks }: WireguardService, name: string): readonly Finding[] {
  const { port } = networks[name]!
  const other = Object.entries(networks).find(([one, its]) =>
    its.port === port ? one < name : its.detours === true && port > its.port && port <= its.port + highestId,
  )
  if (other === undefined) return []
  const help = `take one that is more than ${highestId} away from all others`
  return [
    mistake(
      'port-taken',
      servicePlace('wireguard', 'networks', name, 'port'),
      `"${other[0]}" already has port ${port}`,
      help,
    ),
  ]
}

function detours(lab: Lab, { networks }: WireguardService, name: string): readonly Finding[] {
  if (networks[name]?.detours !== true) return []
  const { interface: own, mtu, subnets } = lab.networks[name]!
  const first = Object.keys(networks).find((one) => networks[one]?.detours === true)
  const needs = [
    [first === name, `babeld to itself, which "${first}" has`],
    [nodesIn(lab, name).every(({ id }) => (id ?? 0) <= highestId), `nodes whose ids are ${highestId} at most`],
    [(own ?? name).length <= 12, 'an interface whose name has 12 characters at most'],
    [(mtu ?? 1280) >= 1280, 'an MTU of 1280 or more'],
    [subnets.length > 0, 'a subnet'],
  ] as const
  const at = servicePlace('wireguard', 'networks', name, 'detours')
  return needs.flatMap(([has, what]) =>
    has ? [] : [mistake('no-detours', at, `for detours "${name}" needs ${what}`, 'change that, or remove "detours"')],
  )
}

function strangers(lab: Lab): readonly Finding[] {
  return Object.values(settings(lab))
    .flatMap(({ vpns }) => Object.values(vpns))
    .flatMap(({ self, peers, over }) => {
      const other = peers.find(
        (peer) => peer.host < self.host && (endpointFor(self, peer) ?? endpointFor(peer, self)) === null,
      )
      if (other === undefined) return []
      const message = `of ${self.host} and ${other.host}, one has only IPv4 in "${over}" and the other only IPv6`
      return [
        mistake(
          'no-way-to-peer',
          hostPlace({ name: self.host, kind: 'node' }, 'addresses', over),
          message,
          'give one of them both',
        ),
      ]
    })
}

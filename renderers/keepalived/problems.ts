import {
  doubt,
  foundFolder,
  hostPlace,
  isAsFound,
  mistake,
  mistakenKey,
  movingAddresses,
  movingPlace,
  serviceOf,
  servicePlace,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { unknownHost, unknownNetwork } from '../shared/unknown-name.ts'
import { ownProblems } from './own-problems.ts'
import { addressIn, heldBy, isWhole, path, type Router } from './settings.ts'
import type { KeepalivedService } from './schema.ts'

/** Routers that would not find each other, would fight, or would be slow to take over. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<KeepalivedService>(lab, 'keepalived')
  if (service === null) return []
  const routers = Object.entries(service.routers)
  return [
    ...routers.flatMap(([name, router]) => [
      ...virtual(lab, name, router),
      ...members(lab, name, router),
      ...priorities(name, router),
      ...password(name, router),
      ...foundInPart(lab, name, router),
    ]),
    ...ownProblems(lab, service),
    ...ids(routers),
    ...unheld(lab, routers),
  ]
}

function virtual(lab: Lab, name: string, router: Router): readonly Finding[] {
  const at = servicePlace('keepalived', 'routers', name, 'network')
  const network = lab.networks[router.network]
  if (network === undefined) return [unknownNetwork(lab, router.network, at)]
  if (movingAddresses(network, heldBy(router)).length > 0) return []
  if (heldBy(router) !== 'router') {
    const help = remedyForName(heldBy(router), Object.keys(network.virtual ?? {}), inNetworks)
    const place = servicePlace('keepalived', 'routers', name, 'address')
    const what = `network "${network.name}" has no virtual address "${heldBy(router)}"`
    return [mistake('unknown-virtual-address', place, what, help)]
  }
  const message = `network "${router.network}" has no address for its virtual router`
  return [
    mistake(
      'no-virtual-address',
      at,
      message,
      `add "router:" with a free address to "${router.network}" in networks.yaml`,
    ),
  ]
}

function members(lab: Lab, name: string, router: Router): readonly Finding[] {
  const network = lab.networks[router.network]
  if (network === undefined) return []
  const families = [...new Set(movingAddresses(network, heldBy(router)).map((ip): 4 | 6 => (ip.includes(':') ? 6 : 4)))]
  return Object.keys(router.priorities).flatMap((member) => {
    const at = servicePlace('keepalived', 'routers', name, 'priorities', member)
    const host = lab.hosts[member]
    if (host === undefined) return [unknownHost(Object.keys(lab.hosts), member, at)]
    if (host.kind === 'guest' && heldBy(router) === 'router') {
      return [mistakenKey('router-is-a-guest', at, `${member} is a guest; routers are nodes`, 'name a node')]
    }
    return families
      .filter((family) => addressIn(host, router.network, family) === null)
      .map((family) =>
        mistakenKey(
          'router-without-address',
          hostPlace(host, 'addresses'),
          `${member} ${heldBy(router) === 'router' ? 'is a router' : `may hold "${heldBy(router)}"`} of "${router.network}" and has no IPv${family} address there to speak from`,
          `give ${member} an IPv${family} address in "${router.network}"`,
        ),
      )
  })
}

function priorities(name: string, router: Router): readonly Finding[] {
  const all = Object.entries(router.priorities)
  const twice = all.flatMap(([member, priority], index) => {
    const other = all.slice(0, index).find(([, one]) => one === priority)
    if (other === undefined) return []
    const at = servicePlace('keepalived', 'routers', name, 'priorities', member)
    return [
      // RFC 5798, 6.4.3
      doubt(
        'priority-taken',
        at,
        `priority ${priority} of ${member} is the one of ${other[0]} already: the one with the higher address goes first`,
        'give every router a priority of its own',
      ),
    ]
  })
  const backup = all.map(([, priority]) => priority).toSorted((a, b) => b - a)[1]
  if (backup === undefined) return twice
  const skew = ((256 - backup) / 256) * (router.interval ?? 1)
  if (skew <= 0.3) return twice
  const at = servicePlace('keepalived', 'routers', name, 'priorities')
  const message = `the best backup has priority ${backup}, so it waits ${skew.toFixed(2)} s longer than it has to when the master stops`
  const help = 'take high priorities close together, e.g. 250, 230, 210, or a shorter interval'
  return [...twice, doubt('slow-takeover', at, message, help)]
}

function password(name: string, router: Router): readonly Finding[] {
  if (router.password !== true || isWhole(router)) return []
  return [
    mistake(
      'password-needs-whole-seconds',
      servicePlace('keepalived', 'routers', name, 'interval'),
      `an interval of ${router.interval} s needs VRRP version 3, which has no passwords`,
      'take whole seconds, or leave out the password',
    ),
  ]
}

/** What somebody wrote by hand may speak another way than ours: by multicast, say. */
function foundInPart(lab: Lab, name: string, router: Router): readonly Finding[] {
  const players = Object.keys(router.priorities)
  const found = players.filter((member) => isAsFound(lab, member, path))
  const [first] = found
  if (first === undefined || found.length === players.length) return []
  const others = players.filter((member) => !found.includes(member)).join(', ')
  const message = `keepalived.conf stays as found on ${found.join(', ')} and not on ${others}: they might not hear each other, and all be masters`
  const help = `take lab/${foundFolder}${first}${path} out for every host of the router in one commit, or for none`
  return [mistake('found-in-part', servicePlace('keepalived', 'routers', name, 'priorities'), message, help)]
}

const inNetworks = 'name under "virtual:" in networks.yaml'

/** Two of them would both hold the addresses. */
function merge(router: Router): string {
  return heldBy(router) === 'router' ? 'merge the two: a network has one virtual router' : 'merge the two'
}

function ids(routers: readonly (readonly [string, Router])[]): readonly Finding[] {
  return routers.flatMap(([name, router], index) => {
    const other = routers.slice(0, index).find(([, one]) => one.network === router.network && one.id === router.id)
    const same = routers
      .slice(0, index)
      .find(([, one]) => one.network === router.network && heldBy(one) === heldBy(router))
    if (other !== undefined) {
      const at = servicePlace('keepalived', 'routers', name, 'id')
      return [
        mistake(
          'router-id-taken',
          at,
          `virtual router id ${router.id} is the one of "${other[0]}" in network "${router.network}" already`,
          heldBy(router) === heldBy(other[1])
            ? merge(router)
            : 'take another id: hosts that hear each other take them for one',
        ),
      ]
    }
    if (same === undefined) return []
    const at = servicePlace('keepalived', 'routers', name, 'network')
    const what = heldBy(router) === 'router' ? 'is the virtual router' : `holds "${heldBy(router)}"`
    return [mistake('two-routers', at, `"${same[0]}" ${what} of network "${router.network}" already`, merge(router))]
  })
}

function unheld(lab: Lab, routers: readonly (readonly [string, Router])[]): readonly Finding[] {
  return Object.values(lab.networks).flatMap((network) =>
    Object.keys(network.virtual ?? {})
      .filter((name) => !routers.some(([, one]) => one.network === network.name && heldBy(one) === name))
      .map((name) => {
        const message = `nobody holds the virtual address "${name}" of "${network.name}"`
        const help = 'add it to the routers in services/keepalived.yaml, or take it out'
        return { ...doubt('virtual-address-unheld', movingPlace(network.name, name), message, help), onKey: true }
      }),
  )
}

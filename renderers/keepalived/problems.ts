import {
  warningFinding,
  asFoundFolder,
  hostLabPath,
  isAsFound,
  errorFinding,
  keyErrorFinding,
  virtualIps,
  virtualIpLabPath,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { suggestValidName } from '../shared/did-you-mean.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import { keepalivedCustomLineProblems } from './custom-line-problems.ts'
import {
  firstAddressInFamily,
  routerAddressName,
  hasWholeSecondInterval,
  keepalivedConfPath,
  type RouterDefinition,
} from './settings.ts'
import type { KeepalivedService } from './schema.ts'

/** Finds routers whose hosts could not reach each other, would compete for an address, or would fail over slowly. */
export function keepalivedProblems(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<KeepalivedService>(lab, 'keepalived')
  if (service === null) return []
  const routers = Object.entries(service.routers)
  return [
    ...routers.flatMap(([name, router]) => [
      ...checkVirtualAddress(lab, name, router),
      ...checkMembers(lab, name, router),
      ...checkPriorities(name, router),
      ...checkPasswordInterval(name, router),
      ...checkMixedAsFound(lab, name, router),
    ]),
    ...keepalivedCustomLineProblems(lab, service),
    ...checkDuplicateRouters(routers),
    ...checkUnassignedVips(lab, routers),
  ]
}

function checkVirtualAddress(lab: Lab, name: string, router: RouterDefinition): readonly Finding[] {
  const at = serviceLabPath('keepalived', 'routers', name, 'network')
  const network = lab.networks[router.network]
  if (network === undefined) return [unknownNetworkError(lab, router.network, at)]
  if (virtualIps(network, routerAddressName(router)).length > 0) return []
  if (routerAddressName(router) !== 'router') {
    const help = suggestValidName(routerAddressName(router), Object.keys(network.virtual ?? {}), virtualNameHint)
    const location = serviceLabPath('keepalived', 'routers', name, 'address')
    const description = `network "${network.name}" has no virtual address "${routerAddressName(router)}"`
    return [errorFinding('unknown-virtual-address', location, description, help)]
  }
  const message = `network "${router.network}" has no address for its virtual router`
  return [
    errorFinding(
      'no-virtual-address',
      at,
      message,
      `add "router:" with a free address to "${router.network}" in networks.yaml`,
    ),
  ]
}

function checkMembers(lab: Lab, name: string, router: RouterDefinition): readonly Finding[] {
  const network = lab.networks[router.network]
  if (network === undefined) return []
  const families = [
    ...new Set(virtualIps(network, routerAddressName(router)).map((ip): 4 | 6 => (ip.includes(':') ? 6 : 4))),
  ]
  return Object.keys(router.priorities).flatMap((member) => {
    const at = serviceLabPath('keepalived', 'routers', name, 'priorities', member)
    const host = lab.hosts[member]
    if (host === undefined) return [unknownHostError(Object.keys(lab.hosts), member, at)]
    if (host.kind === 'guest' && routerAddressName(router) === 'router') {
      return [keyErrorFinding('router-is-a-guest', at, `${member} is a guest; routers are nodes`, 'name a node')]
    }
    return families
      .filter((family) => firstAddressInFamily(host, router.network, family) === null)
      .map((family) =>
        keyErrorFinding(
          'router-without-address',
          hostLabPath(host, 'addresses'),
          `${member} ${routerAddressName(router) === 'router' ? 'is a router' : `may hold "${routerAddressName(router)}"`} of "${router.network}" and has no IPv${family} address there to speak from`,
          `give ${member} an IPv${family} address in "${router.network}"`,
        ),
      )
  })
}

function checkPriorities(name: string, router: RouterDefinition): readonly Finding[] {
  const entries = Object.entries(router.priorities)
  const duplicates = entries.flatMap(([member, priority], index) => {
    const other = entries.slice(0, index).find(([, candidate]) => candidate === priority)
    if (other === undefined) return []
    const at = serviceLabPath('keepalived', 'routers', name, 'priorities', member)
    return [
      // With equal priorities, the higher address wins (RFC 5798, 6.4.3).
      warningFinding(
        'priority-taken',
        at,
        `priority ${priority} of ${member} is the one of ${other[0]} already: the one with the higher address goes first`,
        'give every router a priority of its own',
      ),
    ]
  })
  const backup = entries.map(([, priority]) => priority).toSorted((a, b) => b - a)[1]
  if (backup === undefined) return duplicates
  const skew = ((256 - backup) / 256) * (router.interval ?? 1)
  if (skew <= 0.3) return duplicates
  const at = serviceLabPath('keepalived', 'routers', name, 'priorities')
  const message = `the best backup has priority ${backup}, so it waits ${skew.toFixed(2)} s longer than it has to when the master stops`
  const help = 'take high priorities close together, e.g. 250, 230, 210, or a shorter interval'
  return [...duplicates, warningFinding('slow-takeover', at, message, help)]
}

function checkPasswordInterval(name: string, router: RouterDefinition): readonly Finding[] {
  if (router.password !== true || hasWholeSecondInterval(router)) return []
  return [
    errorFinding(
      'password-needs-whole-seconds',
      serviceLabPath('keepalived', 'routers', name, 'interval'),
      `an interval of ${router.interval} s needs VRRP version 3, which has no passwords`,
      'take whole seconds, or leave out the password',
    ),
  ]
}

/**
 * Either all hosts of a router keep their as-found keepalived.conf or none does, because a hand-written file may
 * communicate differently, for example by multicast.
 */
function checkMixedAsFound(lab: Lab, name: string, router: RouterDefinition): readonly Finding[] {
  const routerHosts = Object.keys(router.priorities)
  const asFoundHosts = routerHosts.filter((member) => isAsFound(lab, member, keepalivedConfPath))
  const [first] = asFoundHosts
  if (first === undefined || asFoundHosts.length === routerHosts.length) return []
  const others = routerHosts.filter((member) => !asFoundHosts.includes(member)).join(', ')
  const message = `keepalived.conf stays as found on ${asFoundHosts.join(', ')} and not on ${others}: they might not hear each other, and all be masters`
  const help = `take lab/${asFoundFolder}${first}${keepalivedConfPath} out for every host of the router in one commit, or for none`
  return [errorFinding('found-in-part', serviceLabPath('keepalived', 'routers', name, 'priorities'), message, help)]
}

const virtualNameHint = 'name under "virtual:" in networks.yaml'

/** Two routers with the same addresses must be merged, because both would claim them. */
function mergeHelp(router: RouterDefinition): string {
  return routerAddressName(router) === 'router' ? 'merge the two: a network has one virtual router' : 'merge the two'
}

function checkDuplicateRouters(routers: readonly (readonly [string, RouterDefinition])[]): readonly Finding[] {
  return routers.flatMap(([name, router], index) => {
    const sameId = routers
      .slice(0, index)
      .find(([, candidate]) => candidate.network === router.network && candidate.id === router.id)
    const sameAddress = routers
      .slice(0, index)
      .find(
        ([, candidate]) =>
          candidate.network === router.network && routerAddressName(candidate) === routerAddressName(router),
      )
    if (sameId !== undefined) {
      const at = serviceLabPath('keepalived', 'routers', name, 'id')
      return [
        errorFinding(
          'router-id-taken',
          at,
          `virtual router id ${router.id} is the one of "${sameId[0]}" in network "${router.network}" already`,
          routerAddressName(router) === routerAddressName(sameId[1])
            ? mergeHelp(router)
            : 'take another id: hosts that hear each other take them for one',
        ),
      ]
    }
    if (sameAddress === undefined) return []
    const at = serviceLabPath('keepalived', 'routers', name, 'network')
    const description =
      routerAddressName(router) === 'router' ? 'is the virtual router' : `holds "${routerAddressName(router)}"`
    return [
      errorFinding(
        'two-routers',
        at,
        `"${sameAddress[0]}" ${description} of network "${router.network}" already`,
        mergeHelp(router),
      ),
    ]
  })
}

function checkUnassignedVips(lab: Lab, routers: readonly (readonly [string, RouterDefinition])[]): readonly Finding[] {
  return Object.values(lab.networks).flatMap((network) =>
    Object.keys(network.virtual ?? {})
      .filter(
        (name) =>
          !routers.some(([, candidate]) => candidate.network === network.name && routerAddressName(candidate) === name),
      )
      .map((name) => {
        const message = `nobody holds the virtual address "${name}" of "${network.name}"`
        const help = 'add it to the routers in services/keepalived.yaml, or take it out'
        return {
          ...warningFinding('virtual-address-unheld', virtualIpLabPath(network.name, name), message, help),
          onKey: true,
        }
      }),
  )
}

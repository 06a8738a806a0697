import {
  warningFinding,
  asFoundFolder,
  hostLabPath,
  isAsFound,
  errorFinding,
  keyErrorFinding,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import { unique } from '../shared/collections.ts'
import { validateKeepalivedCustomLines } from './custom-line-problems.ts'
import {
  firstHostIpInFamily,
  vrrpRouterVipName,
  hasWholeSecondAdvertInterval,
  keepalivedConfPath,
  type VrrpRouterDefinition,
} from './settings.ts'
import type { KeepalivedService } from './schema.ts'

/** Finds routers whose hosts could not reach each other, would compete for an address, or would fail over slowly. */
export function validateKeepalivedService(lab: Lab): readonly Finding[] {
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
    ...validateKeepalivedCustomLines(lab, service),
    ...checkDuplicateRouters(routers),
  ]
}

function checkVirtualAddress(lab: Lab, name: string, router: VrrpRouterDefinition): readonly Finding[] {
  const at = serviceLabPath('keepalived', 'routers', name, 'network')
  const network = lab.networks[router.network]
  if (network === undefined) return [unknownNetworkError(lab, router.network, at)]
  if (virtualIps(network, vrrpRouterVipName(router)).length > 0) return []
  if (vrrpRouterVipName(router) !== 'router') {
    const help = formatDidYouMeanHelp(vrrpRouterVipName(router), Object.keys(network.virtual ?? {}), virtualNameHint)
    const location = serviceLabPath('keepalived', 'routers', name, 'address')
    const description = `network "${network.name}" has no virtual IP "${vrrpRouterVipName(router)}"`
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

function checkMembers(lab: Lab, name: string, router: VrrpRouterDefinition): readonly Finding[] {
  const network = lab.networks[router.network]
  if (network === undefined) return []
  const families = unique(virtualIps(network, vrrpRouterVipName(router)).map((ip): 4 | 6 => (ip.includes(':') ? 6 : 4)))
  return Object.keys(router.priorities).flatMap((member) => {
    const at = serviceLabPath('keepalived', 'routers', name, 'priorities', member)
    const host = lab.hosts[member]
    if (host === undefined) return [unknownHostError(Object.keys(lab.hosts), member, at)]
    if (host.kind === 'guest' && vrrpRouterVipName(router) === 'router') {
      return [
        keyErrorFinding(
          'router-is-a-guest',
          at,
          `${member} is a guest, and only nodes can be routers`,
          'use a node instead',
        ),
      ]
    }
    return families
      .filter((family) => firstHostIpInFamily(host, router.network, family) === null)
      .map((family) =>
        keyErrorFinding(
          'router-without-address',
          hostLabPath(host, 'addresses'),
          `${member} ${vrrpRouterVipName(router) === 'router' ? 'is a router' : `can take over the virtual IP "${vrrpRouterVipName(router)}"`} in "${router.network}" but has no IPv${family} address there, which VRRP requires`,
          `give ${member} an IPv${family} address in "${router.network}"`,
        ),
      )
  })
}

function checkPriorities(name: string, router: VrrpRouterDefinition): readonly Finding[] {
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
        `${member} and ${other[0]} both have priority ${priority}, so the one with the higher IP address is preferred`,
        'give each host a different priority',
      ),
    ]
  })
  const backup = entries.map(([, priority]) => priority).toSorted((a, b) => b - a)[1]
  if (backup === undefined) return duplicates
  const skew = ((256 - backup) / 256) * (router.interval ?? 1)
  if (skew <= 0.3) return duplicates
  const at = serviceLabPath('keepalived', 'routers', name, 'priorities')
  const message = `the first standby host has priority ${backup}, which delays failover by ${skew.toFixed(2)} s`
  const example = (router.interval ?? 1) > 2 ? '254, 253, 252' : '250, 230, 210'
  const help = `use high priorities that are close together, such as ${example}, or a shorter interval`
  return [...duplicates, warningFinding('slow-takeover', at, message, help)]
}

function checkPasswordInterval(name: string, router: VrrpRouterDefinition): readonly Finding[] {
  if (router.password !== true || hasWholeSecondAdvertInterval(router)) return []
  return [
    errorFinding(
      'password-needs-whole-seconds',
      serviceLabPath('keepalived', 'routers', name, 'interval'),
      `an interval of ${router.interval} s needs VRRP version 3, which does not support passwords`,
      'use whole seconds, or remove the password',
    ),
  ]
}

/**
 * Reports a router on which only some hosts keep their imported keepalived.conf (as-found/). A hand-written file may
 * communicate differently from a generated one, for example by multicast.
 */
function checkMixedAsFound(lab: Lab, name: string, router: VrrpRouterDefinition): readonly Finding[] {
  const routerHosts = Object.keys(router.priorities)
  const asFoundHosts = routerHosts.filter((member) => isAsFound(lab, member, keepalivedConfPath))
  const [first] = asFoundHosts
  if (first === undefined || asFoundHosts.length === routerHosts.length) return []
  const others = routerHosts.filter((member) => !asFoundHosts.includes(member)).join(', ')
  const message = `keepalived.conf is kept as found on ${asFoundHosts.join(', ')} but generated on ${others}, so the hosts might miss each other's advertisements and all become master`
  const help = `delete lab/${asFoundFolder}${first}${keepalivedConfPath} and the same file for the router's other hosts in one commit, or keep it for all of them`
  return [errorFinding('found-in-part', serviceLabPath('keepalived', 'routers', name, 'priorities'), message, help)]
}

const virtualNameHint = 'name under "virtual:" in networks.yaml'

/** Two routers with the same addresses must be merged, because both would claim them. */
function mergeHelp(router: VrrpRouterDefinition): string {
  return vrrpRouterVipName(router) === 'router'
    ? 'merge the two routers, because a network can have only one virtual router'
    : 'merge the two routers'
}

function checkDuplicateRouters(routers: readonly (readonly [string, VrrpRouterDefinition])[]): readonly Finding[] {
  return routers.flatMap(([name, router], index) => {
    const sameId = routers
      .slice(0, index)
      .find(([, candidate]) => candidate.network === router.network && candidate.id === router.id)
    const sameAddress = routers
      .slice(0, index)
      .find(
        ([, candidate]) =>
          candidate.network === router.network && vrrpRouterVipName(candidate) === vrrpRouterVipName(router),
      )
    if (sameId !== undefined) {
      const at = serviceLabPath('keepalived', 'routers', name, 'id')
      return [
        errorFinding(
          'router-id-taken',
          at,
          `virtual router ID ${router.id} is already used by "${sameId[0]}" in network "${router.network}"`,
          vrrpRouterVipName(router) === vrrpRouterVipName(sameId[1])
            ? mergeHelp(router)
            : 'use another ID, because VRRP treats routers with the same ID in a network as one',
        ),
      ]
    }
    if (sameAddress === undefined) return []
    const at = serviceLabPath('keepalived', 'routers', name, 'network')
    const description =
      vrrpRouterVipName(router) === 'router'
        ? 'is already the virtual router'
        : `already manages the virtual IP "${vrrpRouterVipName(router)}"`
    return [
      errorFinding(
        'two-routers',
        at,
        `"${sameAddress[0]}" ${description} of network "${router.network}"`,
        mergeHelp(router),
      ),
    ]
  })
}

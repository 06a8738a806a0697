/** Finds routers whose hosts could not reach each other, would compete for an address, or would fail over slowly. */
import {
  asFoundFolder,
  hostLabPath,
  isAsFound,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
  type Host,
} from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import { unique } from '../shared/collections.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { routerVipName, keepalivedConfPath, type VrrpRouter } from './settings.ts'
import type { KeepalivedService } from './schema.ts'
import { hasBalancedBraces, splitKeepalivedStatements } from './custom-lines.ts'

export function validateKeepalivedService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<KeepalivedService>(lab, 'keepalived')
  if (service === null) return []
  const routers = Object.entries(service.routers)
  return collectFindings(serviceLabPath('keepalived'), (report) => {
    for (const [name, router] of routers)
      for (const check of [checkVirtualAddress, checkMembers, checkPriorities, checkPassword, checkMixedAsFound])
        check(report.at('routers', name), router, lab)
    checkOptions(report, service, Object.keys(lab.hosts), /^vrrp_instance\b/)
    const reserved = service.additions === false ? generatedStatement : generatedWithAdditions
    for (const [name, router] of routers)
      checkOptions(report.at('routers', name), router, Object.keys(router.priorities), reserved)
    for (const [name, router] of routers) checkPrefixLength(report.at('routers', name), router, lab)
    for (const [index, [name, router]] of routers.entries())
      checkDuplicate(report.at('routers', name), router, routers.slice(0, index))
  })
}

function checkVirtualAddress(report: Reporter, router: VrrpRouter, lab: Lab): void {
  const network = lab.networks[router.network]
  if (network === undefined)
    return report.add([unknownNetworkError(lab, router.network, report.at('network').location)])
  const vip = routerVipName(router)
  if (virtualIps(network, vip).length > 0) return
  if (vip === 'router') {
    const message = `network "${router.network}" has no address for its virtual router`
    const help = `add "router:" with a free address to "${router.network}" in networks.yaml`
    return report.at('network').error('no-virtual-address', message, help)
  }
  const help = formatDidYouMean(vip, Object.keys(network.virtual ?? {}), 'name under "virtual:" in networks.yaml')
  report.at('address').error('unknown-virtual-address', `network "${network.name}" has no virtual IP "${vip}"`, help)
}

function checkMembers(report: Reporter, router: VrrpRouter, lab: Lab): void {
  if (lab.networks[router.network] === undefined) return
  for (const member of Object.keys(router.priorities)) {
    const entry = report.at('priorities', member)
    const host = lab.hosts[member]
    if (host === undefined) report.add([unknownHostError(Object.keys(lab.hosts), member, entry.location)])
    else if (host.kind === 'guest' && routerVipName(router) === 'router')
      entry.keyError('router-is-a-guest', `${member} is a guest, and only nodes can be routers`, 'use a node instead')
    else checkMemberAddresses(report.about(hostLabPath(host, 'addresses')), router, host, lab)
  }
}

function checkMemberAddresses(report: Reporter, router: VrrpRouter, host: Host, lab: Lab): void {
  const { network } = router
  const vip = routerVipName(router)
  const role = vip === 'router' ? 'is a router' : `can take over the virtual IP "${vip}"`
  for (const family of unique(virtualIps(lab.networks[network], vip).map((ip) => (ip.includes(':') ? 6 : 4)))) {
    if (firstIpInNetwork(host, network, family) !== null) continue
    const message = `${host.name} ${role} in "${network}" but has no IPv${family} address there, which VRRP requires`
    report
      .missingAddress(host.name, network)
      .keyError('router-without-address', message, `give ${host.name} an IPv${family} address in "${network}"`)
  }
}

function checkPriorities(report: Reporter, { priorities }: VrrpRouter): void {
  for (const [member, priority] of Object.entries(priorities)) {
    const first = Object.keys(priorities).find((host) => priorities[host] === priority)
    if (first === member) continue
    // With equal priorities, the higher address wins (RFC 5798, 6.4.3).
    const message = `${member} and ${first} both have priority ${priority}, so the one with the higher IP address is preferred`
    report.at('priorities', member).warning('priority-taken', message, 'give each host a different priority')
  }
}

function checkPassword(report: Reporter, { password, interval = 1 }: VrrpRouter): void {
  if (password !== true || Number.isInteger(interval)) return
  const message = `an interval of ${interval} s needs VRRP version 3, which does not support passwords`
  report.at('interval').error('password-needs-whole-seconds', message, 'use whole seconds, or remove the password')
}

/**
 * Reports a router on which only some hosts keep their imported keepalived.conf (as-found/). A hand-written file may
 * communicate differently from a generated one, for example by multicast.
 */
function checkMixedAsFound(report: Reporter, router: VrrpRouter, lab: Lab): void {
  const routerHosts = Object.keys(router.priorities)
  const asFoundHosts = routerHosts.filter((member) => isAsFound(lab, member, keepalivedConfPath))
  const [first] = asFoundHosts
  if (first === undefined || asFoundHosts.length === routerHosts.length) return
  const others = routerHosts.filter((member) => !asFoundHosts.includes(member)).join(', ')
  const message = `keepalived.conf is kept as found on ${asFoundHosts.join(', ')} but generated on ${others}, so the hosts might miss each other's advertisements and all become master`
  const help = `delete lab/${asFoundFolder}${first}${keepalivedConfPath} and the same file for the router's other hosts in one commit, or keep it for all of them`
  report.at('priorities').error('found-in-part', message, help)
}

const generatedStatement =
  /^(?:interface|virtual_router_id|priority|advert_int|nopreempt|authentication|virtual_ipaddress)(?: |$)/
const generatedWithAdditions = new RegExp(
  `${generatedStatement.source}|^(?:state|version|garp_master_refresh|unicast_src_ip|unicast_peer)(?: |$)`,
)

/** Finds user-supplied lines that keepalived cannot parse or that quorate already generates from the lab. */
function checkOptions(
  report: Reporter,
  owner: KeepalivedService | VrrpRouter,
  hosts: string[],
  reserved: RegExp,
): void {
  for (const [host, lines] of Object.entries(owner.options ?? {})) {
    const entry = report.at('options', host)
    if (hosts.includes(host)) checkCustomLines(entry, lines, reserved)
    else report.add([unknownHostError(hosts, host, entry.location)])
  }
}

function checkCustomLines(report: Reporter, lines: readonly string[], reserved: RegExp): void {
  if (!hasBalancedBraces(lines)) {
    const help = 'end the first line of each block with "{", and close the block with "}" on its own line'
    return report.error('open-block', 'the braces in these lines are unbalanced', help)
  }
  for (const [head = ''] of splitKeepalivedStatements(lines)) {
    if (!reserved.test(head)) continue
    const message = `"${head}" sets an option that quorate generates from the lab`
    const help =
      generatedStatement.test(head) || head.startsWith('vrrp_instance')
        ? 'remove the line, and change the router under "routers"'
        : 'remove the line, or set "additions: false" and write all of keepalived.conf yourself'
    report.at(lines.indexOf(head)).error('option-of-the-lab', message, help)
  }
}

function checkPrefixLength(report: Reporter, router: VrrpRouter, lab: Lab): void {
  const ipv4 = virtualIps(lab.networks[router.network], routerVipName(router)).find((ip) => !ip.includes(':'))
  if (router.prefix === undefined || router.prefix <= 32 || ipv4 === undefined) return
  const message = `the prefix length ${router.prefix} is too long for the IPv4 address ${ipv4}`
  report.at('prefix').error('prefix-too-long', message, 'use 32 or less')
}

/** Two routers with the same addresses must be merged, because both would claim them. */
function checkDuplicate(report: Reporter, router: VrrpRouter, earlier: readonly [string, VrrpRouter][]): void {
  const vip = routerVipName(router)
  const neighbours = earlier.filter(([, other]) => other.network === router.network)
  const sameId = neighbours.find(([, other]) => other.id === router.id)
  const sameAddress = neighbours.find(([, other]) => routerVipName(other) === vip)
  const merge = `merge the two routers${vip === 'router' ? ', because a network can have only one virtual router' : ''}`
  if (sameId !== undefined) {
    const message = `virtual router ID ${router.id} is already used by "${sameId[0]}" in network "${router.network}"`
    const renumber = 'use another ID, because VRRP treats routers with the same ID in a network as one'
    report.at('id').error('router-id-taken', message, routerVipName(sameId[1]) === vip ? merge : renumber)
  } else if (sameAddress !== undefined) {
    const role = vip === 'router' ? 'is already the virtual router' : `already manages the virtual IP "${vip}"`
    report.at('network').error('two-routers', `"${sameAddress[0]}" ${role} of network "${router.network}"`, merge)
  }
}

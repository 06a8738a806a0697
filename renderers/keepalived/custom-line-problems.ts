/** Finds user-supplied lines that keepalived cannot parse or that quorate already generates from the lab. */
import { errorFinding, virtualIps, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { unknownHostError } from '../shared/unknown-name.ts'
import { hasBalancedBraces, splitKeepalivedStatements } from './custom-lines.ts'
import { vrrpRouterVipName, type VrrpRouterDefinition } from './settings.ts'
import type { KeepalivedService } from './schema.ts'

export function validateKeepalivedCustomLines(lab: Lab, service: KeepalivedService): readonly Finding[] {
  const { additions = true, options = {}, routers } = service
  const hostNames = Object.keys(lab.hosts)
  const globalFindings = Object.entries(options).flatMap(([host, lines]) => {
    const path = ['options', host]
    return hostNames.includes(host)
      ? checkCustomLines(lines, path, /^vrrp_instance\b/)
      : [unknownHostError(hostNames, host, serviceLabPath('keepalived', ...path))]
  })
  const routerFindings = Object.entries(routers).flatMap(([name, router]) =>
    Object.entries(router.options ?? {}).flatMap(([host, lines]) => {
      const path = ['routers', name, 'options', host]
      const routerHosts = Object.keys(router.priorities)
      return routerHosts.includes(host)
        ? checkCustomLines(lines, path, additions ? generatedWithAdditions : generatedStatement)
        : [unknownHostError(routerHosts, host, serviceLabPath('keepalived', ...path))]
    }),
  )
  return [
    ...globalFindings,
    ...routerFindings,
    ...Object.entries(routers).flatMap(([name, router]) => checkPrefixLength(lab, name, router)),
  ]
}

function checkPrefixLength(lab: Lab, name: string, router: VrrpRouterDefinition): readonly Finding[] {
  const ipv4 = virtualIps(lab.networks[router.network], vrrpRouterVipName(router)).find((ip) => !ip.includes(':'))
  if (router.prefix === undefined || router.prefix <= 32 || ipv4 === undefined) return []
  const at = serviceLabPath('keepalived', 'routers', name, 'prefix')
  return [
    errorFinding(
      'prefix-too-long',
      at,
      `the prefix length ${router.prefix} is too long for the IPv4 address ${ipv4}`,
      'use 32 or less',
    ),
  ]
}

const generatedStatement =
  /^(?:interface|virtual_router_id|priority|advert_int|nopreempt|authentication|virtual_ipaddress)(?: |$)/
const generatedWithAdditions = new RegExp(
  `${generatedStatement.source}|^(?:state|version|garp_master_refresh|unicast_src_ip|unicast_peer)(?: |$)`,
)

function checkCustomLines(lines: readonly string[], path: readonly string[], reserved: RegExp): readonly Finding[] {
  if (!hasBalancedBraces(lines)) {
    const help = 'end the first line of each block with "{", and close the block with "}" on its own line'
    return [
      errorFinding(
        'open-block',
        serviceLabPath('keepalived', ...path),
        'the braces in these lines are unbalanced',
        help,
      ),
    ]
  }
  return splitKeepalivedStatements(lines).flatMap(([head = '']) => {
    if (!reserved.test(head)) return []
    const at = serviceLabPath('keepalived', ...path, lines.indexOf(head))
    const customConfHelp = 'remove the line, or set "additions: false" and write all of keepalived.conf yourself'
    const help =
      generatedStatement.test(head) || head.startsWith('vrrp_instance')
        ? 'remove the line, and change the router under "routers"'
        : customConfHelp
    return [errorFinding('option-of-the-lab', at, `"${head}" sets an option that quorate generates from the lab`, help)]
  })
}

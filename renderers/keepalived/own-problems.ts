/** Lines of one's own that keepalived would not understand, or that the lab says itself. */
import { mistake, movingAddresses, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { unknownHost } from '../shared/unknown-name.ts'
import { isWhole, statementsOf } from './own-lines.ts'
import { heldBy, type Router } from './settings.ts'
import type { KeepalivedService } from './schema.ts'

export function ownProblems(lab: Lab, service: KeepalivedService): readonly Finding[] {
  const { additions = true, options = {}, routers } = service
  const known = Object.keys(lab.hosts)
  const all = Object.entries(options).flatMap(([host, lines]) => {
    const path = ['options', host]
    return known.includes(host)
      ? wrongIn(lines, path, /^vrrp_instance\b/)
      : [unknownHost(known, host, servicePlace('keepalived', ...path))]
  })
  const own = Object.entries(routers).flatMap(([name, router]) =>
    Object.entries(router.options ?? {}).flatMap(([host, lines]) => {
      const path = ['routers', name, 'options', host]
      const players = Object.keys(router.priorities)
      return players.includes(host)
        ? wrongIn(lines, path, additions ? writtenWithAdditions : written)
        : [unknownHost(players, host, servicePlace('keepalived', ...path))]
    }),
  )
  return [...all, ...own, ...Object.entries(routers).flatMap(([name, router]) => prefixes(lab, name, router))]
}

function prefixes(lab: Lab, name: string, router: Router): readonly Finding[] {
  const short = movingAddresses(lab.networks[router.network], heldBy(router)).find((ip) => !ip.includes(':'))
  if (router.prefix === undefined || router.prefix <= 32 || short === undefined) return []
  const at = servicePlace('keepalived', 'routers', name, 'prefix')
  return [mistake('prefix-too-long', at, `${short} has 32 bits, and no prefix of ${router.prefix}`, 'take 32 or less')]
}

const written = /^(?:interface|virtual_router_id|priority|advert_int|nopreempt|authentication|virtual_ipaddress)(?: |$)/
const writtenWithAdditions = new RegExp(
  `${written.source}|^(?:state|version|garp_master_refresh|unicast_src_ip|unicast_peer)(?: |$)`,
)

function wrongIn(lines: readonly string[], path: readonly string[], labs: RegExp): readonly Finding[] {
  if (!isWhole(lines)) {
    const help = 'let a line that begins a block end in "{", and write "}" as a line of its own behind the block'
    return [mistake('open-block', servicePlace('keepalived', ...path), 'a block has no beginning or no end here', help)]
  }
  return statementsOf(lines).flatMap(([head = '']) => {
    if (!labs.test(head)) return []
    const at = servicePlace('keepalived', ...path, lines.indexOf(head))
    const own = 'remove the line, or write all of keepalived.conf yourself, with "additions: false"'
    const help =
      written.test(head) || head.startsWith('vrrp_instance')
        ? 'remove the line, and change the router under "routers"'
        : own
    return [mistake('option-of-the-lab', at, `"${head}" is written by quorate, from the lab`, help)]
  })
}

/** keepalived.conf of running hosts → lab/services/keepalived.yaml. */
import { sectionsIn, type Statement } from '../shared/formats/braces.ts'
import {
  agreed,
  type Claim,
  type Disagreement,
  type Fact,
  type FoundSecret,
  type Json,
  type Lab,
  type Reader,
  type ReadService,
  type Remark,
  type RunningHost,
} from '../renderer.ts'
import { cardsOf } from './read-cards.ts'
import { isOwn, linesBefore, ownOf } from './read-own.ts'
import { routersOn } from './read-routers.ts'
import { argumentOf, statementsOf, type RunningInstance } from './running.ts'
import { passwordId, path, waitScriptPath } from './settings.ts'
import { isAddress, prefixOf, subnetOf } from '../shared/network/subnet.ts'

export const reader: Reader = { paths: [path, waitScriptPath], facts, service }

function facts(hosts: readonly RunningHost[]): readonly Fact[] {
  const moving = routersOn(hosts).flatMap(({ at, router, addresses, interface: name }) =>
    addresses.map((address): Fact => ({ at, kind: 'moving', interface: name, address, name: router })),
  )
  return [...hosts.flatMap(cardsOf), ...moving]
}

function service(
  hosts: readonly RunningHost[],
  lab: Lab,
  isLegal: (service: Json) => boolean,
  maySecret: (text: string) => boolean,
): ReadService {
  const disagreements: Disagreement[] = []
  const players = hosts.filter(({ name, files }) => lab.hosts[name] !== undefined && files[path] !== undefined)
  const isByHand = players.length > 0 && players.every((host) => isOwn(host, maySecret))
  const remarks = isByHand ? [] : hosts.flatMap(remarksOn)
  const instances = routersOn(hosts).filter(({ host }) => lab.hosts[host] !== undefined)
  const names = [...new Set(instances.map(({ router }) => router))].toSorted()
  const routers = names.flatMap((name): readonly (readonly [string, Json])[] => {
    const own = instances.filter(({ router }) => router === name)
    const known = routerOf(name, own, lab, disagreements)
    const router = known === null || !isByHand ? known : { ...known, ...ownOf(own, name) }
    if (router !== null && isLegal({ routers: { [name]: router } })) return [[name, router]]
    const why = router === null ? 'has no address in a network of the lab' : 'has a value that a lab has no setting for'
    remarks.push(...own.map(({ at }) => ({ at, message: `"${name}" ${why}` })))
    return []
  })
  return {
    service:
      routers.length === 0 ? null : { ...(isByHand ? byHand(players) : {}), routers: Object.fromEntries(routers) },
    secrets: instances.flatMap(secretsOf),
    remarks,
    disagreements,
  }
}

/** What the lab says of keepalived as a whole where somebody wrote its files. */
function byHand(hosts: readonly RunningHost[]): Readonly<Record<string, Json>> {
  const lines = hosts.map(({ name, files }) => [name, linesBefore(statementsOf(files[path]?.text))] as const)
  const options = Object.fromEntries(lines.filter(([, own]) => own.length > 0))
  return { additions: false, ...(Object.keys(options).length === 0 ? {} : { options }) }
}

function routerOf(
  name: string,
  instances: readonly RunningInstance[],
  lab: Lab,
  disagreements: Disagreement[],
): Readonly<Record<string, Json>> | null {
  const ips = instances.flatMap(({ addresses }) => addresses)
  const held = Object.values(lab.networks).flatMap(({ name: network, router, virtual = {} }) => [
    { network, address: null, ips: router },
    ...Object.entries(virtual).map(([address, moving]) => ({ network, address, ips: moving })),
  ])
  const place = held.find((one) => one.ips.some((ip) => ips.includes(ip)))
  if (place === undefined) return null
  const one = (word: string, otherwise: string | null) => {
    const claims = instances.map(({ statements, at }): Claim<string | null> => {
      const found = argumentOf(statements, word)
      return { at: { ...at, line: found?.line ?? at.line }, value: found?.text ?? otherwise }
    })
    return agreed(`"${word}" of the router "${name}"`, claims, disagreements) ?? otherwise
  }
  const interval = Number(one('advert_int', '1'))
  const missed = Number(one('down_timer_adverts', '3'))
  const guest = instances.find(({ host }) => lab.hosts[host]?.kind === 'guest')?.interface ?? 'eth0'
  const prefix = prefixIn(instances, lab.networks[place.network]?.subnets ?? [])
  const priorities = instances.map(({ host, statements }) => [host, priorityOf(statements)] as const)
  return {
    network: place.network,
    ...(place.address === null ? {} : { address: place.address }),
    ...(prefix === null ? {} : { prefix }),
    ...(guest === 'eth0' ? {} : { interface: guest }),
    id: Number(one('virtual_router_id', '51')),
    ...(interval === 1 ? {} : { interval }),
    ...(missed === 3 ? {} : { missed }),
    ...(instances.some(({ statements }) => argumentOf(statements, 'nopreempt') !== undefined)
      ? { preempt: false }
      : {}),
    ...(instances.some((instance) => secretsOf(instance).length > 0) ? { password: true } : {}),
    priorities: Object.fromEntries(priorities),
  }
}

/** That all addresses have, where it is none of their subnets'. An address without one is by itself. */
function prefixIn(instances: readonly RunningInstance[], subnets: readonly string[]): number | null {
  const lines = instances.flatMap(({ statements }) =>
    sectionsIn(statements, 'virtual_ipaddress').flatMap(({ body }) => body.map(({ text }) => text.split(' ')[0] ?? '')),
  )
  const known = lines.flatMap((line) => {
    const [ip = '', prefix = ip.includes(':') ? 128 : 32] = line.split('/')
    const subnet = isAddress(ip) ? subnetOf(ip, subnets) : null
    return subnet === null ? [] : [{ prefix: Number(prefix), usual: prefixOf(subnet) }]
  })
  const [first] = known
  const isOne = known.every(({ prefix }) => prefix === first?.prefix)
  return first === undefined || !isOne || known.every(({ prefix, usual }) => prefix === usual) ? null : first.prefix
}

/** keepalived's own default. */
function priorityOf(statements: readonly Statement[]): number {
  return Number(argumentOf(statements, 'priority')?.text ?? 100)
}

function secretsOf({ router, statements, at }: RunningInstance): readonly FoundSecret[] {
  return sectionsIn(statements, 'authentication').flatMap(({ body }) => {
    const found = argumentOf(body, 'auth_pass')
    if (found === undefined) return []
    return [{ id: passwordId(router), value: found.text, at: { ...at, line: found.line } }]
  })
}

/** Words that the rendered file has as well, or that follow from the lab. */
const known: Readonly<Record<string, readonly string[] | 'anything'>> = {
  authentication: ['auth_type', 'auth_pass'],
  global_defs: ['router_id', 'enable_script_security', 'script_user'],
  track_script: 'anything',
  unicast_peer: 'anything',
  virtual_ipaddress: 'anything',
  vrrp_instance: [
    'advert_int',
    'down_timer_adverts',
    'garp_master_refresh',
    'interface',
    'nopreempt',
    'priority',
    'state',
    'unicast_src_ip',
    'version',
    'virtual_router_id',
  ],
}

function remarksOn({ name: host, files }: RunningHost): readonly Remark[] {
  const all = statementsOf(files[path]?.text)
  const first = sectionsIn(all, 'vrrp_instance')[0]?.line ?? Infinity
  return unknownIn(all, []).map(({ text, line }) => {
    const isLate = text.startsWith('vrrp_script ') && line > first
    const message = isLate
      ? `"${text}" stands behind the vrrp_instance, where keepalived does not find it (2.2.7): move it before`
      : `a lab has no setting for "${text.split(' ')[0]}" of keepalived, or not beside the rest of this file`
    return { at: { host, path, line }, message }
  })
}

function unknownIn(statements: readonly Statement[], words: readonly string[]): readonly Statement[] {
  return statements.flatMap((statement) => {
    const word = statement.text.split(' ')[0] ?? ''
    if (statement.body === null) return words.includes(word) ? [] : [statement]
    const inside = Object.hasOwn(known, word) ? known[word] : undefined
    if (inside === undefined) return [statement]
    return inside === 'anything' ? [] : unknownIn(statement.body, inside)
  })
}

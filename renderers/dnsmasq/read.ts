/** dnsmasq of running hosts → lab/services/dnsmasq.yaml. */
import {
  agreed,
  type Disagreement,
  type Fact,
  type Host,
  type Json,
  type Lab,
  type Reader,
  type ReadService,
  type RunningHost,
} from '../renderer.ts'
import { nodeInterface } from '../shared/network/node-interface.ts'
import { isAddress, subnetOf } from '../shared/network/subnet.ts'
import { lineOf, ownConf, type OwnConf } from './read-own.ts'
import { linesOf, optionsOn, type Option } from './running.ts'
import { saidByLab } from './said-by-lab.ts'
import { path as conf } from './settings.ts'

export const reader: Reader = {
  paths: [conf, '/etc/dnsmasq.d/*', '/etc/dnsmasq.names', '/etc/dnsmasq.reservations'],
  needs: ['/usr/bin/dig'],
  facts,
  service,
}

function facts(hosts: readonly RunningHost[]): readonly Fact[] {
  return hosts.flatMap((host) =>
    optionsOn(host).flatMap((option): readonly Fact[] => {
      const { key, value, at } = option
      const [domain = ''] = value.toLowerCase().split(',')
      if (key === 'domain' && /^[a-z0-9.-]+$/.test(domain)) return [{ at, kind: 'domain', domain }]
      return routersIn(option).map((address): Fact => ({ at, kind: 'router', address }))
    }),
  )
}

/** What clients are told to be the gateway: option 3 (RFC 2132). */
function routersIn({ key, value }: Option): readonly string[] {
  const parts = value.split(',').map((part) => part.trim())
  const isRouter = key === 'dhcp-option' && parts.some((part) => part === '3' || part === 'option:router')
  return isRouter ? parts.filter((part) => isAddress(part)) : []
}

interface Server {
  readonly host: RunningHost
  readonly known: Host
  readonly options: readonly Option[]
}

function service(
  hosts: readonly RunningHost[],
  lab: Lab,
  isLegal: (service: Json) => boolean,
  maySecret: (text: string) => boolean,
): ReadService {
  const servers = hosts.flatMap((host): readonly Server[] => {
    const [known, options] = [lab.hosts[host.name], optionsOn(host)]
    return known === undefined || options.length === 0 ? [] : [{ host, known, options }]
  })
  const [first] = servers
  if (first === undefined) return { service: null }
  const disagreements: Disagreement[] = []
  const all = (key: string) => servers.flatMap(({ options }) => options.filter((option) => option.key === key))
  const network = networkOf(first, lab)
  const isOption = (line: string) =>
    !maySecret(line) && isLegal({ network, servers: { a: {} }, additions: false, options: [line] })
  const byHand = ownConf(Object.fromEntries(servers.map(({ host, options }) => [host.name, options])), isOption)
  if (byHand !== null) return { service: serviceOf(byHand, servers, network, lab) }
  const leases = all('dhcp-range').flatMap(({ at, value }) => {
    const lease = value.split(',').findLast(isLease)
    return lease === undefined ? [] : [{ at, value: lease }]
  })
  const upstream = servers.map(({ host, options }) => ({
    at: options.find(({ key }) => key === 'server')?.at ?? { host: host.name, path: conf, line: 0 },
    value: upstreamOf(options).join(', '),
  }))
  const asked = (agreed('the DNS servers that dnsmasq asks', upstream, disagreements) ?? '').split(', ').filter(Boolean)
  const lease = agreed('the lease time', leases, disagreements)
  const reserved = reservationsOf(servers)
  const unknown = servers.map(({ options }) => options.filter((option) => !isKnown(option, options, lab)))
  // What all servers say, and what no file in dnsmasq.d says already, can be written from the lab.
  const own = (unknown[0] ?? [])
    .filter(({ at }) => at.path === conf)
    .map(lineOf)
    .filter((line) =>
      unknown.every((others) => others.some((other) => other.at.path === conf && lineOf(other) === line)),
    )
    .filter((line) => isOption(line) && !saidByLab(line, true))
  const lines = [...(servers.some(needsBindInterfaces) ? ['bind-interfaces'] : []), ...new Set(own)]
  const value: Json = {
    network,
    ...(lines.length === 0 ? {} : { options: lines }),
    ...(asked.length === 0 ? {} : { upstream: asked }),
    ...(lease === undefined || lease === '12h' ? {} : { lease }),
    servers: Object.fromEntries(servers.map((server) => [server.host.name, serverOf(server, network, lab)])),
    ...(Object.keys(reserved).length === 0 ? {} : { reservations: reserved }),
  }
  const remarks = unknown.flatMap((options) =>
    options
      .filter((option) => !own.includes(lineOf(option)))
      .map(({ key, at }) => {
        return { at, message: `a lab has no setting for "${key}" of dnsmasq, or not for this value` }
      }),
  )
  return { service: value, remarks, disagreements }
}

/** The lab keeps bind-interfaces if a file in dnsmasq.d sets it, which rules out bind-dynamic, or if quorate wrote the configuration with it. */
function needsBindInterfaces({ options }: Server): boolean {
  const isRendered = options.some((option) => lineOf(option) === 'addn-hosts=/etc/dnsmasq.names')
  return options.some(({ key, at }) => key === 'bind-interfaces' && (isRendered || at.path !== conf))
}

/** What the lab writes of it are the lines that are there. */
function serviceOf(
  { upstream, lease, ranges, reservations, options }: OwnConf,
  servers: readonly Server[],
  network: string,
  lab: Lab,
): Json {
  const each = servers.map((server) => {
    const { [server.host.name]: own = [] } = ranges
    const { ranges: _, ...rest } = serverOf(server, network, lab)
    return [server.host.name, { ...(own.length === 0 ? {} : { ranges: own }), ...rest }] as const
  })
  return {
    network,
    additions: false,
    ...(options.length === 0 ? {} : { options }),
    ...(upstream.length === 0 ? {} : { upstream }),
    ...(lease === null || lease === '12h' ? {} : { lease }),
    servers: Object.fromEntries(each),
    ...(Object.keys(reservations).length === 0 ? {} : { reservations }),
  }
}

/** The one that it lends addresses of; else the one that it listens in, or the first that the host stands in. */
function networkOf({ known, options }: Server, lab: Lab): string {
  const lent = rangesIn(options)[0]?.[0]
  const found = Object.values(lab.networks).find(
    ({ subnets }) => lent !== undefined && subnetOf(lent, subnets) !== null,
  )
  const attachments = Object.values(known.addresses)
  const heard = options.filter(({ key }) => key === 'listen-address').flatMap(({ value }) => value.split(','))
  const names = options.filter(({ key }) => key === 'interface').map(({ value }) => value)
  const attachment =
    attachments.find(({ addresses }) => addresses.some(({ ip }) => heard.includes(ip))) ??
    attachments.find(({ network }) => names.includes(nodeInterface(lab, known, network) ?? '')) ??
    attachments[0]
  return found?.name ?? attachment?.network ?? ''
}

function serverOf({ known, options }: Server, network: string, lab: Lab): Readonly<Record<string, Json>> {
  const ranges = rangesIn(options).map(([from, to]) => `${from}-${to}`)
  const names = options.filter(({ key, value }) => key === 'interface' && value !== 'lo').map(({ value }) => value)
  const usual = nodeInterface(lab, known, network) ?? 'eth0'
  const own = names.length === 0 || names.includes(usual) ? undefined : names[0]
  return {
    ...(ranges.length === 0 ? {} : { ranges }),
    ...(own === undefined ? {} : { interface: own }),
  }
}

/** Seconds, or a number with m, h, d or w. */
function isLease(part: string): boolean {
  return /^(?:\d{1,7}[mhdw]?|infinite)$/.test(part)
}

function rangesIn(options: readonly Option[]): readonly (readonly [string, string])[] {
  return options.flatMap(({ key, value }) => {
    const [from = '', to = ''] = value.split(',').filter((part) => isAddress(part) && !part.includes(':'))
    return key === 'dhcp-range' && from !== '' && to !== '' ? [[from, to] as const] : []
  })
}

/** Without servers of its own it asks those of the host's /etc/resolv.conf, as the lab has it. */
function upstreamOf(options: readonly Option[]): readonly string[] {
  return options.filter((option) => option.key === 'server' && isResolver(option.value)).map(({ value }) => value)
}

function isResolver(value: string): boolean {
  return isAddress(value.replace(/#\d+$/, ''))
}

/** "bc:24:11:00:00:15,10.0.1.21,vdi1,45m", in any order. A machine without a name gets one of its address. */
function reservationsOf(servers: readonly Server[]): Readonly<Record<string, Json>> {
  const texts = servers.flatMap(({ host, options }) => [
    ...options.filter(({ key }) => key === 'dhcp-host').map(({ value }) => value),
    ...linesOf(host.files['/etc/dnsmasq.reservations']?.text).map(({ text }) => text),
  ])
  const found = texts.flatMap((text) => {
    const parts = text.split(',').map((part) => part.trim())
    const mac = parts.find((part) => /^[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){5}$/.test(part))
    const address = parts.find((part) => isAddress(part) && !part.includes(':'))
    const names = parts
      .filter((part) => part !== mac && part !== address && !isLease(part))
      .map((part) => part.toLowerCase())
    const name =
      names.find((part) => /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(part)) ?? `at-${address?.replaceAll('.', '-')}`
    return mac === undefined || address === undefined ? [] : [[name, { mac, address }] as const]
  })
  return Object.fromEntries(found.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** What the rendered file says as well, or what the lab has a word for. */
function isKnown(option: Option, all: readonly Option[], lab: Lab): boolean {
  const { key, value } = option
  const usual: Readonly<Record<string, RegExp>> = {
    'addn-hosts': /^\/etc\/dnsmasq\.names$/,
    'bind-dynamic': /^$/,
    'bind-interfaces': /^$/,
    'bogus-priv': /^$/,
    'dhcp-authoritative': /^$/,
    'dhcp-host': /^(?=.*\w\w(?::\w\w){5})(?=.*\d\.\d+\.)/,
    'dhcp-hostsfile': /^\/etc\/dnsmasq\.reservations$/,
    'dhcp-option': /^(?:option:(?:router|dns-server|mtu)|3|6|26),/,
    'dhcp-range': /^[\d.]+,[\d.]+(?:,[\d.]+)?(?:,\w+)?$/,
    domain: /./,
    'domain-needed': /^$/,
    interface: /./,
    local: /^\/[^/]+\/$/,
    'no-hosts': /^$/,
    port: /^53$/,
  }
  // Alone it is a server that asks nobody.
  if (key === 'no-resolv') return upstreamOf(all).length > 0
  if (key === 'server') return isResolver(value)
  // Clients are told of the network's router, and the lab knows one that moves.
  if (routersIn(option).some((ip) => !Object.values(lab.networks).some(({ router }) => router.includes(ip))))
    return false
  return Object.hasOwn(usual, key) && usual[key]?.test(value) === true
}

/** Reads the dnsmasq configuration of running hosts (dnsmasq(8)) into lab/services/dnsmasq.yaml. */
import {
  reconcileObservedValues,
  type ImportConflict,
  type ImportFact,
  type Host,
  type Json,
  type Lab,
  type ImportReader,
  type ImportedService,
  type RunningHost,
} from '../renderer.ts'
import { nodeInterfaceName } from '../shared/network/attachments.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { unique, omitUndefined, unlessEmpty, compareStrings } from '../shared/collections.ts'
import type { ImportRemark, ObservedValue } from '../shared/model/import-reader.ts'
import {
  isReservedDnsmasqOption,
  readOptions,
  optionValues,
  isInMainFile,
  formatOption,
  nonCommentLines,
  type DnsmasqOption,
} from './parse-conf.ts'
import { dnsmasqConfPath } from './settings.ts'

export const dnsmasqImportReader: ImportReader = {
  paths: [dnsmasqConfPath, '/etc/dnsmasq.d/*', '/etc/dnsmasq.names', '/etc/dnsmasq.reservations'],
  needs: ['/usr/bin/dig'],
  facts: readFacts,
  service: readService,
}

interface RunningServer {
  readonly host: RunningHost
  readonly labHost: Host
  readonly options: readonly DnsmasqOption[]
}

interface DnsmasqImport {
  readonly lab: Lab
  readonly network: string
  /** Never empty. */
  readonly servers: readonly RunningServer[]
  /** Why a line is not allowed in a lab, or null. */
  readonly findRejection: (line: string) => string | null
}

/** The settings that all servers share. */
interface SharedConf {
  readonly upstream: readonly string[]
  readonly lease: string | undefined
  readonly reservations: readonly (readonly [string, Json])[]
  readonly options: readonly string[]
}

type Ranges = readonly string[]

/** Identifies a configuration that quorate generated. */
const generatedLine = 'addn-hosts=/etc/dnsmasq.names'

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  return hosts.flatMap(readOptions).flatMap((option): readonly ImportFact[] => {
    const { key, value, at } = option
    const [domain = ''] = value.toLowerCase().split(',')
    if (key === 'domain' && /^[a-z0-9.-]+$/.test(domain)) return [{ at, kind: 'domain', domain }]
    return gatewayAddresses(option).map((address) => ({ at, kind: 'router', address }))
  })
}

/** Returns the gateways announced to clients in DHCP option 3 (RFC 2132). */
function gatewayAddresses({ key, value }: DnsmasqOption): readonly string[] {
  const parts = value.split(',').map((part) => part.trim())
  const isRouter = key === 'dhcp-option' && parts.some((part) => part === '3' || part === 'option:router')
  return isRouter ? parts.filter((part) => isIpAddress(part)) : []
}

function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  isLegal: (service: Json) => boolean,
  maySecret: (text: string) => boolean,
): ImportedService {
  const servers: RunningServer[] = []
  for (const host of hosts) {
    const labHost = lab.hosts[host.name]
    const options = readOptions(host)
    if (labHost !== undefined && options.length > 0) servers.push({ host, labHost, options })
  }
  if (servers[0] === undefined) return { service: null }
  const network = findServedNetwork(servers[0], lab)
  const findRejection = (line: string) => {
    if (maySecret(line)) return 'it may contain a secret'
    const isAllowed = isLegal({ network, servers: { a: {} }, additions: false, options: [line] })
    return isAllowed ? null : 'it is too long or has characters that the lab does not allow'
  }
  const context = { lab, network, servers, findRejection }
  return readHandWrittenConf(context) ?? readWithAdditions(context)
}

/**
 * Prefers the network of the server's DHCP range, then the network that it listens on, then the host's first network.
 */
function findServedNetwork({ labHost, options }: RunningServer, lab: Lab): string {
  const firstLeaseAddress = dhcpRanges(options)[0]?.[0]
  const found = Object.values(lab.networks).find(
    ({ subnets }) => firstLeaseAddress !== undefined && findContainingSubnet(firstLeaseAddress, subnets) !== null,
  )
  const attachments = Object.values(labHost.addresses)
  const listenAddresses = optionValues(options, 'listen-address').flatMap((value) => value.split(','))
  const names = optionValues(options, 'interface')
  const attachment =
    attachments.find(({ addresses }) => addresses.some(({ ip }) => listenAddresses.includes(ip))) ??
    attachments.find(({ network }) => names.includes(nodeInterfaceName(lab, labHost, network) ?? '')) ??
    attachments[0]
  return found?.name ?? attachment?.network ?? ''
}

/**
 * Converts a hand-written dnsmasq.conf into settings with "additions: false" that render the same lines. Returns null if
 * the servers disagree, if other files contain part of the configuration, or if quorate generated it.
 */
function readHandWrittenConf(context: DnsmasqImport): ImportedService | null {
  const { network, servers, findRejection } = context
  if (servers.some((server) => !server.options.every(isInMainFile))) return null
  const confs = servers.map((server) => parseServerConf(server.options))
  const variants = unique(confs.map((conf) => JSON.stringify([conf.upstream, conf.reservations, conf.options])))
  const leases = unique(confs.flatMap(({ lease }) => lease ?? []))
  if (leases.length > 1 || variants.length > 1) return null
  const first = confs[0]!
  const isUserOption = (line: string) =>
    findRejection(line) === null && line !== generatedLine && !isReservedDnsmasqOption(line, false)
  if (!first.options.every(isUserOption) || unique(first.options).length < first.options.length) return null
  const ranges = confs.map((conf) => conf.ranges)
  return { service: { network, additions: false, ...buildKeys(context, { ...first, lease: leases[0] }, ranges) } }
}

const resolverPattern = /^[0-9a-f.:]+(?:#\d{1,5})?$/
const rangePattern = /^(\d+\.\d+\.\d+\.\d+),(\d+\.\d+\.\d+\.\d+),(\d{1,7}[mhdw]?|infinite)$/
const reservationPattern =
  /^([0-9a-f]{2}(?::[0-9a-f]{2}){5}),([a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?),(\d+\.\d+\.\d+\.\d+)$/

/**
 * Converts options to lab settings if those settings render exactly the same lines. All other options are kept
 * verbatim.
 */
function parseServerConf(all: readonly DnsmasqOption[]): SharedConf & { readonly ranges: Ranges } {
  const servers = optionValues(all, 'server')
  const hasPlainServers = servers.length > 0 && servers.every((server) => resolverPattern.test(server))
  const usesOnlyUpstream = hasPlainServers && optionValues(all, 'no-resolv').length === 1
  const rangeMatches = optionValues(all, 'dhcp-range').map((value) => rangePattern.exec(value))
  const leases = unique(rangeMatches.map((match) => match?.[3]))
  const hasSimpleRanges = leases.length === 1 && leases[0] !== undefined
  const reservations = optionValues(all, 'dhcp-host').flatMap((value) => {
    const [, mac = '', name = '', address = ''] = reservationPattern.exec(value) ?? []
    return mac === '' ? [] : [[name, { mac, address }] as const]
  })
  const hasUniqueNames = new Map(reservations).size === reservations.length
  const isConverted = ({ key, value }: DnsmasqOption) =>
    (usesOnlyUpstream && (key === 'server' || key === 'no-resolv')) ||
    (hasSimpleRanges && key === 'dhcp-range') ||
    (hasUniqueNames && key === 'dhcp-host' && reservationPattern.test(value))
  return {
    upstream: usesOnlyUpstream ? servers : [],
    lease: hasSimpleRanges ? leases[0] : undefined,
    ranges: hasSimpleRanges ? rangeMatches.map((match) => `${match?.[1]}-${match?.[2]}`) : [],
    reservations: hasUniqueNames ? reservations : [],
    options: all.filter((option) => !isConverted(option)).map(formatOption),
  }
}

/** Imports what the lab can express next to quorate's generated options, and remarks on the rest. */
function readWithAdditions(context: DnsmasqImport): ImportedService {
  const { lab, network, servers, findRejection } = context
  const disagreements: ImportConflict[] = []
  const upstream = readUpstream(servers, disagreements)
  const lease = readLeaseTime(servers, disagreements)
  const unknown = servers.map((server) => server.options.filter((each) => !isCoveredByLab(each, server.options, lab)))
  // Imports an extra option only if it appears in the main dnsmasq.conf of every server. Files in dnsmasq.d do not count.
  const [first = [], ...others] = unknown.map((ofServer) => ofServer.filter(isInMainFile).map(formatOption))
  const findReason = (line: string) => {
    if (isReservedDnsmasqOption(line, true)) return 'quorate writes this option itself, with another value'
    const isShared = [first, ...others].every((lines) => lines.includes(line))
    return findRejection(line) ?? (isShared ? null : 'not all servers have it, and the lab has one list for them')
  }
  const shared = unique(first).filter((line) => findReason(line) === null)
  const remarks: ImportRemark[] = []
  for (const option of unknown.flat()) {
    const line = formatOption(option)
    if (shared.includes(line)) continue
    const reason = isInMainFile(option) ? findReason(line) : `quorate manages only ${dnsmasqConfPath}`
    remarks.push({ at: option.at, message: `the dnsmasq option "${option.key}" was not imported, because ${reason}` })
  }
  const options = servers.some(needsBindInterfaces) ? ['bind-interfaces', ...shared] : shared
  const ranges = servers.map((server) => dhcpRanges(server.options).map((range) => range.join('-')))
  const keys = buildKeys(context, { upstream, lease, options, reservations: servers.flatMap(readReservations) }, ranges)
  return { service: { network, ...keys }, remarks, disagreements }
}

function readUpstream(servers: readonly RunningServer[], disagreements: ImportConflict[]): readonly string[] {
  const observed = servers.map(({ host, options }) => ({
    at: options.find(({ key }) => key === 'server')?.at ?? { host: host.name, path: dnsmasqConfPath, line: 0 },
    value: upstreamResolvers(options).join(', '),
  }))
  const agreed = reconcileObservedValues('the upstream DNS servers of dnsmasq', observed, disagreements) ?? ''
  return agreed.split(', ').filter(Boolean)
}

/** Without upstream servers, dnsmasq uses those in /etc/resolv.conf. An empty list means the same in the lab. */
function upstreamResolvers(options: readonly DnsmasqOption[]): readonly string[] {
  return optionValues(options, 'server').filter(isResolver)
}

function isResolver(value: string): boolean {
  return isIpAddress(value.replace(/#\d+$/, ''))
}

function readLeaseTime(servers: readonly RunningServer[], disagreements: ImportConflict[]): string | undefined {
  const observed: ObservedValue<string>[] = []
  for (const { key, value, at } of servers.flatMap(({ options }) => options)) {
    const lease = value.split(',').findLast(isLeaseTime)
    if (key === 'dhcp-range' && lease !== undefined) observed.push({ at, value: lease })
  }
  return reconcileObservedValues('the lease time', observed, disagreements)
}

/** A lease time is a number of seconds, a number followed by m, h, d or w, or "infinite". */
function isLeaseTime(part: string): boolean {
  return /^(?:\d{1,7}[mhdw]?|infinite)$/.test(part)
}

/** Whether the rendered file also contains the option, or the lab has a setting for it. */
function isCoveredByLab(option: DnsmasqOption, all: readonly DnsmasqOption[], lab: Lab): boolean {
  const { key, value } = option
  const knownValues: Readonly<Record<string, RegExp>> = {
    'addn-hosts': /^\/etc\/dnsmasq\.names$/,
    'bind-dynamic': /^$/,
    'bind-interfaces': /^$/,
    'bogus-priv': /^$/,
    'conf-script': /^\/etc\/dnsmasq\.upstream$/,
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
  // Without upstream servers, no-resolv disables forwarding altogether.
  if (key === 'no-resolv') return upstreamResolvers(all).length > 0
  if (key === 'server') return isResolver(value)
  // The lab can only announce a network's gateway or virtual router.
  const announced = Object.values(lab.networks).flatMap(({ router, gateway = [] }) => [...router, ...gateway])
  if (gatewayAddresses(option).some((ip) => !announced.includes(ip))) return false
  return Object.hasOwn(knownValues, key) && knownValues[key]?.test(value) === true
}

/**
 * Whether the import must keep bind-interfaces. That is the case if:
 * - a file in dnsmasq.d sets the option, which rules out bind-dynamic, or
 * - quorate wrote the existing configuration with the option.
 */
function needsBindInterfaces({ options }: RunningServer): boolean {
  const isGenerated = options.map(formatOption).includes(generatedLine)
  return options.some((option) => option.key === 'bind-interfaces' && (isGenerated || !isInMainFile(option)))
}

function dhcpRanges(options: readonly DnsmasqOption[]): readonly (readonly string[])[] {
  const ranges = optionValues(options, 'dhcp-range').map((value) => value.split(',').filter(isIpv4Address).slice(0, 2))
  return ranges.filter((range) => range.length === 2)
}

/**
 * Parses entries such as "bc:24:11:00:00:15,10.0.1.21,vdi1,45m", whose fields may be in any order. A reservation
 * without a name is named after its address.
 */
function readReservations({ host, options }: RunningServer): SharedConf['reservations'] {
  const listed = nonCommentLines(host.files['/etc/dnsmasq.reservations']?.text).map(({ text }) => text)
  return [...optionValues(options, 'dhcp-host'), ...listed].flatMap((text) => {
    const parts = text.split(',').map((part) => part.trim())
    const mac = parts.find((part) => /^[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){5}$/.test(part))
    const address = parts.find(isIpv4Address)
    if (mac === undefined || address === undefined) return []
    const others = parts.filter((part) => !isLeaseTime(part)).map((part) => part.toLowerCase())
    const name = others.find((part) => /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(part))
    return [[name ?? `at-${address.replaceAll('.', '-')}`, { mac, address }] as const]
  })
}

function isIpv4Address(text: string): boolean {
  return isIpAddress(text) && !text.includes(':')
}

/** Builds the keys of dnsmasq.yaml, without defaults. `ranges` has one entry for each server. */
function buildKeys(context: DnsmasqImport, conf: SharedConf, ranges: readonly Ranges[]): Record<string, Json> {
  const servers: Record<string, Json> = {}
  for (const [index, { host, labHost, options }] of context.servers.entries()) {
    const names = optionValues(options, 'interface').filter((name) => name !== 'lo')
    const usesDefault = names.includes(nodeInterfaceName(context.lab, labHost, context.network) ?? 'eth0')
    const ownInterface = usesDefault ? undefined : names[0]
    servers[host.name] = omitUndefined({ ranges: unlessEmpty(ranges[index]), interface: ownInterface })
  }
  const reservations = conf.reservations.toSorted(([a], [b]) => compareStrings(a, b))
  return omitUndefined({
    options: unlessEmpty(conf.options),
    upstream: unlessEmpty(conf.upstream),
    lease: conf.lease === '12h' ? undefined : conf.lease,
    servers,
    reservations: reservations.length === 0 ? undefined : Object.fromEntries(reservations),
  })
}

/** Converts a hand-written dnsmasq.conf into lab settings with "additions: false" that render the same lines. */
import type { Json } from '../renderer.ts'
import type { DnsmasqOption } from './parse-conf.ts'
import { isReservedDnsmasqOption } from './reserved-options.ts'
import { dnsmasqConfPath } from './settings.ts'

export interface HandWrittenDnsmasqConf {
  readonly upstream: readonly string[]
  readonly lease: string | null
  /** Keyed by host name. */
  readonly ranges: Readonly<Record<string, readonly string[]>>
  readonly reservations: Readonly<Record<string, Json>>
  readonly options: readonly string[]
}

/**
 * `servers` maps each host to all its options, and `isOption` tests whether a line is allowed in a lab. Returns null if
 * the servers disagree, if other files contain part of the configuration, or if quorate generated it.
 */
export function importHandWrittenDnsmasqConf(
  servers: Readonly<Record<string, readonly DnsmasqOption[]>>,
  isOption: (line: string) => boolean,
): HandWrittenDnsmasqConf | null {
  const all = Object.entries(servers).map(([host, options]) => [host, parseServerConf(options)] as const)
  const [first] = all
  const usesOtherFiles = Object.values(servers).some((options) => options.some(({ at }) => at.path !== dnsmasqConfPath))
  if (first === undefined || usesOtherFiles) return null
  const [, { upstream, reservations, options }] = first
  const sharedPart = (conf: ServerConf) => JSON.stringify([conf.upstream, conf.reservations, conf.options])
  const leases = new Set(all.flatMap(([, { lease }]) => lease ?? []))
  if (leases.size > 1 || all.some(([, conf]) => sharedPart(conf) !== sharedPart(first[1]))) return null
  const isUserOption = (line: string) =>
    line !== 'addn-hosts=/etc/dnsmasq.names' && !isReservedDnsmasqOption(line, false)
  if (!options.every((line) => isOption(line) && isUserOption(line)) || new Set(options).size < options.length)
    return null
  return {
    upstream,
    lease: [...leases][0] ?? null,
    ranges: Object.fromEntries(all.map(([host, { ranges }]) => [host, ranges])),
    reservations: Object.fromEntries(reservations.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    options,
  }
}

interface ServerConf {
  readonly upstream: readonly string[]
  readonly lease: string | null
  readonly ranges: readonly string[]
  readonly reservations: readonly (readonly [string, Json])[]
  readonly options: readonly string[]
}

/**
 * Converts options to lab settings if those settings render exactly the same lines. All other options are kept
 * verbatim.
 */
function parseServerConf(all: readonly DnsmasqOption[]): ServerConf {
  const valuesForKey = (key: string) => all.filter((option) => option.key === key).map(({ value }) => value)
  const servers = valuesForKey('server')
  const usesOnlyUpstream =
    valuesForKey('no-resolv').length === 1 &&
    servers.length > 0 &&
    servers.every((server) => resolverPattern.test(server))
  const rangeMatches = valuesForKey('dhcp-range').map((value) => rangePattern.exec(value))
  const leases = new Set(rangeMatches.map((match) => match?.[3]))
  const hasSimpleRanges = rangeMatches.length > 0 && leases.size === 1 && !leases.has(undefined)
  const reservations = valuesForKey('dhcp-host').flatMap((value) => {
    const [, mac = '', name = '', address = ''] = reservationPattern.exec(value) ?? []
    return mac === '' ? [] : [[name, { mac, address }] as const]
  })
  const names = new Set(reservations.map(([name]) => name))
  const hasUniqueNames = names.size === reservations.length
  const isCoveredByLab = ({ key, value }: DnsmasqOption) =>
    (usesOnlyUpstream && (key === 'server' || key === 'no-resolv')) ||
    (hasSimpleRanges && key === 'dhcp-range') ||
    (hasUniqueNames && key === 'dhcp-host' && reservationPattern.test(value))
  return {
    upstream: usesOnlyUpstream ? servers : [],
    lease: hasSimpleRanges ? (rangeMatches[0]?.[3] ?? null) : null,
    ranges: hasSimpleRanges ? rangeMatches.map((match) => `${match?.[1]}-${match?.[2]}`) : [],
    reservations: hasUniqueNames ? reservations : [],
    options: all.filter((option) => !isCoveredByLab(option)).map(formatDnsmasqOption),
  }
}

export function formatDnsmasqOption({ key, value }: DnsmasqOption): string {
  return value === '' ? key : `${key}=${value}`
}

const resolverPattern = /^[0-9a-f.:]+(?:#\d{1,5})?$/
const rangePattern = /^(\d+\.\d+\.\d+\.\d+),(\d+\.\d+\.\d+\.\d+),(\d{1,7}[mhdw]?|infinite)$/
const reservationPattern =
  /^([0-9a-f]{2}(?::[0-9a-f]{2}){5}),([a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?),(\d+\.\d+\.\d+\.\d+)$/

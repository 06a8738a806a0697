/** Reads the dnsmasq configuration of running hosts into lab/services/dnsmasq.yaml. */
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
import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { formatDnsmasqOption, importHandWrittenDnsmasqConf, type HandWrittenDnsmasqConf } from './read-custom-conf.ts'
import { nonCommentLines, readDnsmasqOptions, type DnsmasqOption } from './parse-conf.ts'
import { isReservedDnsmasqOption } from './reserved-options.ts'
import { dnsmasqConfPath as conf } from './settings.ts'

export const dnsmasqImportReader: ImportReader = {
  paths: [conf, '/etc/dnsmasq.d/*', '/etc/dnsmasq.names', '/etc/dnsmasq.reservations'],
  needs: ['/usr/bin/dig'],
  facts: readFacts,
  service: readService,
}

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  return hosts.flatMap((host) =>
    readDnsmasqOptions(host).flatMap((option): readonly ImportFact[] => {
      const { key, value, at } = option
      const [domain = ''] = value.toLowerCase().split(',')
      if (key === 'domain' && /^[a-z0-9.-]+$/.test(domain)) return [{ at, kind: 'domain', domain }]
      return gatewayAddresses(option).map((address): ImportFact => ({ at, kind: 'router', address }))
    }),
  )
}

/** Returns the gateways announced to clients in DHCP option 3 (RFC 2132). */
function gatewayAddresses({ key, value }: DnsmasqOption): readonly string[] {
  const parts = value.split(',').map((part) => part.trim())
  const isRouter = key === 'dhcp-option' && parts.some((part) => part === '3' || part === 'option:router')
  return isRouter ? parts.filter((part) => isIpAddress(part)) : []
}

interface RunningServer {
  readonly host: RunningHost
  readonly labHost: Host
  readonly options: readonly DnsmasqOption[]
}

function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  isLegal: (service: Json) => boolean,
  maySecret: (text: string) => boolean,
): ImportedService {
  const servers = hosts.flatMap((host): readonly RunningServer[] => {
    const [labHost, options] = [lab.hosts[host.name], readDnsmasqOptions(host)]
    return labHost === undefined || options.length === 0 ? [] : [{ host, labHost, options }]
  })
  const [first] = servers
  if (first === undefined) return { service: null }
  const disagreements: ImportConflict[] = []
  const optionsWithKey = (key: string) =>
    servers.flatMap(({ options }) => options.filter((option) => option.key === key))
  const network = findServedNetwork(first, lab)
  const isOption = (line: string) =>
    !maySecret(line) && isLegal({ network, servers: { a: {} }, additions: false, options: [line] })
  const custom = importHandWrittenDnsmasqConf(
    Object.fromEntries(servers.map(({ host, options }) => [host.name, options])),
    isOption,
  )
  if (custom !== null) return { service: customConfService(custom, servers, network, lab) }
  const leases = optionsWithKey('dhcp-range').flatMap(({ at, value }) => {
    const lease = value.split(',').findLast(isLeaseTime)
    return lease === undefined ? [] : [{ at, value: lease }]
  })
  const upstream = servers.map(({ host, options }) => ({
    at: options.find(({ key }) => key === 'server')?.at ?? { host: host.name, path: conf, line: 0 },
    value: upstreamResolvers(options).join(', '),
  }))
  const upstreamServers = (
    reconcileObservedValues('the upstream DNS servers of dnsmasq', upstream, disagreements) ?? ''
  )
    .split(', ')
    .filter(Boolean)
  const lease = reconcileObservedValues('the lease time', leases, disagreements)
  const reserved = readReservations(servers)
  const unknown = servers.map(({ options }) => options.filter((option) => !isCoveredByLab(option, options, lab)))
  // Imports an extra option only if it appears in the main dnsmasq.conf of every server. Files in dnsmasq.d do not
  // count.
  const sharedOptions = (unknown[0] ?? [])
    .filter(({ at }) => at.path === conf)
    .map(formatDnsmasqOption)
    .filter((line) =>
      unknown.every((others) => others.some((other) => other.at.path === conf && formatDnsmasqOption(other) === line)),
    )
    .filter((line) => isOption(line) && !isReservedDnsmasqOption(line, true))
  const lines = [...(servers.some(needsBindInterfaces) ? ['bind-interfaces'] : []), ...new Set(sharedOptions)]
  const value: Json = {
    network,
    ...(lines.length === 0 ? {} : { options: lines }),
    ...(upstreamServers.length === 0 ? {} : { upstream: upstreamServers }),
    ...(lease === undefined || lease === '12h' ? {} : { lease }),
    servers: Object.fromEntries(servers.map((server) => [server.host.name, serverEntry(server, network, lab)])),
    ...(Object.keys(reserved).length === 0 ? {} : { reservations: reserved }),
  }
  const remarks = unknown.flatMap((options) =>
    options
      .filter((option) => !sharedOptions.includes(formatDnsmasqOption(option)))
      .map(({ key, at }) => {
        return { at, message: `quorate does not support the dnsmasq option "${key}", or not with this value` }
      }),
  )
  return { service: value, remarks, disagreements }
}

/**
 * Whether the import must keep bind-interfaces. That is the case if:
 * - a file in dnsmasq.d sets the option, which rules out bind-dynamic, or
 * - quorate wrote the existing configuration with the option.
 */
function needsBindInterfaces({ options }: RunningServer): boolean {
  const isRendered = options.some((option) => formatDnsmasqOption(option) === 'addn-hosts=/etc/dnsmasq.names')
  return options.some(({ key, at }) => key === 'bind-interfaces' && (isRendered || at.path !== conf))
}

/** Builds a service definition that renders exactly the lines of the hand-written configuration. */
function customConfService(
  { upstream, lease, ranges, reservations, options }: HandWrittenDnsmasqConf,
  servers: readonly RunningServer[],
  network: string,
  lab: Lab,
): Json {
  const serverEntries = servers.map((server) => {
    const { [server.host.name]: serverRanges = [] } = ranges
    const { ranges: _, ...rest } = serverEntry(server, network, lab)
    return [server.host.name, { ...(serverRanges.length === 0 ? {} : { ranges: serverRanges }), ...rest }] as const
  })
  return {
    network,
    additions: false,
    ...(options.length === 0 ? {} : { options }),
    ...(upstream.length === 0 ? {} : { upstream }),
    ...(lease === null || lease === '12h' ? {} : { lease }),
    servers: Object.fromEntries(serverEntries),
    ...(Object.keys(reservations).length === 0 ? {} : { reservations }),
  }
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
  const listenAddresses = options.filter(({ key }) => key === 'listen-address').flatMap(({ value }) => value.split(','))
  const names = options.filter(({ key }) => key === 'interface').map(({ value }) => value)
  const attachment =
    attachments.find(({ addresses }) => addresses.some(({ ip }) => listenAddresses.includes(ip))) ??
    attachments.find(({ network }) => names.includes(nodeInterfaceNameForNetwork(lab, labHost, network) ?? '')) ??
    attachments[0]
  return found?.name ?? attachment?.network ?? ''
}

function serverEntry({ labHost, options }: RunningServer, network: string, lab: Lab): Readonly<Record<string, Json>> {
  const ranges = dhcpRanges(options).map(([from, to]) => `${from}-${to}`)
  const names = options.filter(({ key, value }) => key === 'interface' && value !== 'lo').map(({ value }) => value)
  const defaultInterface = nodeInterfaceNameForNetwork(lab, labHost, network) ?? 'eth0'
  const customInterface = names.length === 0 || names.includes(defaultInterface) ? undefined : names[0]
  return {
    ...(ranges.length === 0 ? {} : { ranges }),
    ...(customInterface === undefined ? {} : { interface: customInterface }),
  }
}

/** A lease time is a number of seconds, a number followed by m, h, d or w, or "infinite". */
function isLeaseTime(part: string): boolean {
  return /^(?:\d{1,7}[mhdw]?|infinite)$/.test(part)
}

function dhcpRanges(options: readonly DnsmasqOption[]): readonly (readonly [string, string])[] {
  return options.flatMap(({ key, value }) => {
    const [from = '', to = ''] = value.split(',').filter((part) => isIpAddress(part) && !part.includes(':'))
    return key === 'dhcp-range' && from !== '' && to !== '' ? [[from, to] as const] : []
  })
}

/**
 * Without upstream servers, dnsmasq uses those in the host's /etc/resolv.conf. An empty list means the same in the lab.
 */
function upstreamResolvers(options: readonly DnsmasqOption[]): readonly string[] {
  return options.filter((option) => option.key === 'server' && isResolver(option.value)).map(({ value }) => value)
}

function isResolver(value: string): boolean {
  return isIpAddress(value.replace(/#\d+$/, ''))
}

/**
 * Parses entries such as "bc:24:11:00:00:15,10.0.1.21,vdi1,45m", whose fields may be in any order. A reservation
 * without a name is named after its address.
 */
function readReservations(servers: readonly RunningServer[]): Readonly<Record<string, Json>> {
  const texts = servers.flatMap(({ host, options }) => [
    ...options.filter(({ key }) => key === 'dhcp-host').map(({ value }) => value),
    ...nonCommentLines(host.files['/etc/dnsmasq.reservations']?.text).map(({ text }) => text),
  ])
  const found = texts.flatMap((text) => {
    const parts = text.split(',').map((part) => part.trim())
    const mac = parts.find((part) => /^[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){5}$/.test(part))
    const address = parts.find((part) => isIpAddress(part) && !part.includes(':'))
    const names = parts
      .filter((part) => part !== mac && part !== address && !isLeaseTime(part))
      .map((part) => part.toLowerCase())
    const name =
      names.find((part) => /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(part)) ?? `at-${address?.replaceAll('.', '-')}`
    return mac === undefined || address === undefined ? [] : [[name, { mac, address }] as const]
  })
  return Object.fromEntries(found.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** Whether the rendered file also contains the option, or the lab has a setting for it. */
function isCoveredByLab(option: DnsmasqOption, all: readonly DnsmasqOption[], lab: Lab): boolean {
  const { key, value } = option
  const knownValues: Readonly<Record<string, RegExp>> = {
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
  // Without upstream servers, no-resolv disables forwarding altogether.
  if (key === 'no-resolv') return upstreamResolvers(all).length > 0
  if (key === 'server') return isResolver(value)
  // The lab can only announce a network's virtual router as the gateway.
  if (gatewayAddresses(option).some((ip) => !Object.values(lab.networks).some(({ router }) => router.includes(ip))))
    return false
  return Object.hasOwn(knownValues, key) && knownValues[key]?.test(value) === true
}

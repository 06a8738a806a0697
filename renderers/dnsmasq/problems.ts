import { nodeInterfaceName, firstIpInNetwork, listIpsInNetwork } from '../shared/network/attachments.ts'
import {
  hostLabPath,
  labFile,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
  type Network,
} from '../renderer.ts'
import {
  ipToBigInt,
  networkAndBroadcastAddresses,
  isIpAddress,
  findContainingSubnet,
} from '../shared/network/subnet.ts'
import { unknownHostError, unknownNetworkError } from '../shared/unknown-name.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { checkUpstreamLoops } from './upstream-loops.ts'
import { splitIpRange } from './settings.ts'
import type { DnsmasqService } from './schema.ts'
import { isReservedDnsmasqOption } from './parse-conf.ts'

/**
 * Finds errors that "dnsmasq --test" misses, such as ranges and reservations that are outside the network or conflict
 * with each other. That test does not read the names and reservations files.
 */
export function validateDnsmasqService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return []
  const network = lab.networks[service.network]
  if (network === undefined) return [unknownNetworkError(lab, service.network, serviceLabPath('dnsmasq', 'network'))]
  return collectFindings(serviceLabPath('dnsmasq'), (report) => {
    checkPublicDomain(report.about({ file: labFile, path: ['domain'] }), lab)
    checkOptions(report.at('options'), service)
    for (const name of Object.keys(service.servers)) checkServer(report.at('servers', name), lab, service, name)
    checkUpstream(report.at('upstream'), service)
    checkUpstreamLoops(report, lab, service)
    checkRanges(report.at('servers'), lab, service, network)
    checkReservations(report.at('reservations'), lab, service, network)
    checkDhcpGuests(report, lab, service)
  })
}

/** Matches a domain that can be registered publicly, but not its subdomains. */
const registrableDomain = /^[^.]+\.(?:(?:ac|co|com|net|org)\.[a-z]{2}|[^.]+)$/
const privateDomainSuffix =
  /\.(?:arpa|corp|example|home|internal|intranet|invalid|lab|lan|local|localdomain|private|test)$/

function checkPublicDomain(report: Reporter, { domain }: Lab): void {
  if (domain === null || !registrableDomain.test(domain) || privateDomainSuffix.test(domain)) return
  const message = `dnsmasq answers all queries for ${domain}, so public names such as www.${domain} do not resolve in the lab`
  report.warning('public-domain', message, `use a subdomain, such as  domain: lab.${domain}`)
}

/**
 * Rejects options that quorate generates from the lab, and any port other than 53, because quorate probes every server
 * on that port.
 */
function checkOptions(report: Reporter, { additions = true, options = [] }: DnsmasqService): void {
  for (const [index, line] of options.entries()) {
    if (!isReservedDnsmasqOption(line, additions)) continue
    if (additions) {
      const help = 'remove the line, or set "additions: false" and write all of dnsmasq.conf yourself'
      report.at(index).error('option-of-the-lab', `"${line}" sets an option that quorate generates from the lab`, help)
    } else {
      const message = `"${line}" is not allowed, because clients send DNS queries to port 53`
      report.at(index).error('port-of-dnsmasq', message, 'remove the line')
    }
  }
}

function checkServer(report: Reporter, lab: Lab, { network, servers }: DnsmasqService, name: string): void {
  const host = lab.hosts[name]
  if (host === undefined) return report.add([unknownHostError(Object.keys(lab.hosts), name, report.location)])
  if (listIpsInNetwork(host, network).length === 0) {
    const message = `${name} serves "${network}" but has no address in that network`
    const help = `give ${name} an address in "${network}"`
    return report
      .about(hostLabPath(host, 'addresses'))
      .missingAddress(name, network)
      .keyError('server-without-address', message, help)
  }
  // The deployment looks for the host's address on the configured interface.
  const configured = servers[name]?.interface
  const actual = nodeInterfaceName(lab, host, network)
  if (configured === undefined || actual === null || configured === actual) return
  const message = `the address of ${name} in "${network}" is on ${actual}, not on ${configured}`
  report.at('interface').warning('server-on-another-interface', message, `set "interface" to ${actual}, or remove it`)
}

function checkUpstream(report: Reporter, { upstream = [] }: DnsmasqService): void {
  for (const [index, entry] of upstream.entries()) {
    if (isIpAddress(entry.replace(/#.*/, '')) && Number(entry.split('#')[1] ?? 53) <= 65_535) continue
    const help = 'use the IP address of the DNS server, for example 192.0.2.53'
    report.at(index).error('not-an-address', `"${entry}" is not an IP address`, help)
  }
}

function checkRanges(report: Reporter, lab: Lab, service: DnsmasqService, network: Network): void {
  const subnets = network.subnets.filter((subnet) => !subnet.includes(':')).join(', ')
  const valid: { text: string; at: Reporter }[] = []
  for (const [server, { ranges = [] }] of Object.entries(service.servers))
    for (const [index, text] of ranges.entries()) {
      const at = report.at(server, 'ranges', index)
      const message = `"${text}" is not a range of IPv4 addresses in network "${network.name}" (${subnets})`
      if (isValidRange(network, text)) valid.push({ text, at })
      else at.error('range-outside-network', message, 'write FIRST-LAST, with both addresses in the network')
    }
  for (const [index, { text, at }] of valid.entries()) {
    const other = valid.slice(0, index).find((earlier) => rangesOverlap(earlier.text, text))
    if (other === undefined) continue
    const message = `${text} overlaps ${other.text}, so the same address could be leased twice`
    at.error('ranges-overlap', message, 'use ranges that do not overlap')
  }
  for (const { text, at } of valid) {
    const [first, ...more] = usedAddresses(lab, network).filter(({ ip }) => isIpInRange(ip, text))
    if (first === undefined) continue
    const others = more.length === 0 ? '' : `. Also in use: ${more.map(({ ip }) => ip).join(', ')}`
    const message = `${text} contains ${first.ip}, which is ${first.owner}${others}`
    at.error('range-holds-static-address', message, 'choose a range that contains only free addresses')
  }
}

function isValidRange({ subnets }: Network, text: string): boolean {
  const [first, last] = splitIpRange(text)
  if (!isIpAddress(first) || !isIpAddress(last) || text.includes(':')) return false
  const subnet = findContainingSubnet(first, subnets)
  return subnet !== null && findContainingSubnet(last, subnets) === subnet && ipToBigInt(first) <= ipToBigInt(last)
}

function rangesOverlap(a: string, b: string): boolean {
  return isIpInRange(splitIpRange(a)[0], b) || isIpInRange(splitIpRange(b)[0], a)
}

/** The range includes both ends. */
function isIpInRange(ip: string, range: string): boolean {
  const [first, last] = splitIpRange(range)
  return !ip.includes(':') && ipToBigInt(first) <= ipToBigInt(ip) && ipToBigInt(ip) <= ipToBigInt(last)
}

/** Returns the addresses of the network that are already in use, in ascending order. */
function usedAddresses(lab: Lab, network: Network): readonly { readonly ip: string; readonly owner: string }[] {
  const used: { ip: string; owner: string }[] = []
  const add = (ips: readonly string[], owner: string) => ips.forEach((ip) => used.push({ ip, owner }))
  for (const host of Object.values(lab.hosts)) add(listIpsInNetwork(host, network.name), `the address of ${host.name}`)
  add(network.router, 'the address of the virtual router')
  add(network.gateway ?? [], 'the address of the gateway')
  for (const [name, ips] of Object.entries(network.virtual ?? {})) add(ips, `the virtual IP "${name}"`)
  for (const subnet of network.subnets)
    add(networkAndBroadcastAddresses(subnet), `the network or broadcast address of ${subnet}`)
  return used.toSorted((a, b) => Number(ipToBigInt(a.ip) - ipToBigInt(b.ip)))
}

function checkReservations(report: Reporter, lab: Lab, service: DnsmasqService, network: Network): void {
  const all = Object.entries(service.reservations ?? {}).map(([name, entry]) => ({ name, ...entry }))
  const used = Map.groupBy(usedAddresses(lab, network), ({ ip }) => ip)
  const byAddress = Map.groupBy(all, ({ address }) => address)
  const byMac = Map.groupBy(all, ({ mac }) => mac.toLowerCase())
  const help = 'use a free address in the network'
  for (const { name, mac, address } of all) {
    const host = lab.hosts[name]
    const atAddress = report.at(name, 'address')
    if (!isIpAddress(address) || address.includes(':') || findContainingSubnet(address, network.subnets) === null) {
      const message = `${address} is not in network "${network.name}" (${network.subnets.join(', ')})`
      atAddress.error('address-outside-network', message, help)
    }
    // If an address has several owners, the first one wins.
    const reservedFor = byAddress.get(address)![0]!.name
    const owner = host === undefined ? used.get(address)?.[0]?.owner : undefined
    const holder = reservedFor === name ? owner : `reserved for ${reservedFor}`
    if (holder !== undefined) atAddress.error('address-taken', `${address} is already ${holder}`, help)
    checkMac(report.at(name, 'mac'), name, mac, byMac.get(mac.toLowerCase())![0]!.name)
    if (host !== undefined && !listIpsInNetwork(host, network.name).includes(address)) {
      const message = `${name} is already a host in this lab, and does not have this address in "${network.name}"`
      report.at(name).keyError('name-taken', message, 'choose another name, or use the host’s own address')
    }
  }
}

function checkMac(report: Reporter, name: string, mac: string, owner: string): void {
  if (owner !== name)
    report.error('mac-taken', `${owner} already has the MAC address ${mac}`, "look up the guest's actual MAC address")
  if ((Number.parseInt(mac.slice(0, 2), 16) & 1) === 0) return
  const message = `${mac} is a multicast address and cannot be assigned to an interface`
  report.error('mac-is-multicast', message, 'use a MAC address whose first byte is even, for example bc:24:11:…')
}

/** dnsmasq recognizes a guest by its MAC address, so without one the guest would get any free address. */
function checkDhcpGuests(report: Reporter, lab: Lab, { network, servers, reservations = {} }: DnsmasqService): void {
  if (Object.values(servers).every(({ ranges = [] }) => ranges.length === 0)) return
  for (const host of Object.values(lab.hosts)) {
    const { byDhcp, mac } = host.addresses[network] ?? {}
    const ip = firstIpInNetwork(host, network)
    const isReserved = mac !== undefined || Object.hasOwn(reservations, host.name)
    if (host.kind === 'node' || byDhcp === undefined || ip === null || isReserved) continue
    const message = `dnsmasq cannot reserve ${ip} for ${host.name}, because the guest has no fixed MAC address`
    const help = 'add one next to the address, for example  mac: BC:24:11:00:00:05'
    report.about(hostLabPath(host, 'addresses', network)).keyError('reservation-without-mac', message, help)
  }
}

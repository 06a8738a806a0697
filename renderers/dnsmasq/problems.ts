import { nodeInterface } from '../shared/network/node-interface.ts'
import {
  doubt,
  hostPlace,
  labFile,
  mistake,
  mistakenKey,
  serviceOf,
  servicePlace,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { addressNumber, edgesOf, isAddress, subnetOf } from '../shared/network/subnet.ts'
import { unknownHost, unknownNetwork } from '../shared/unknown-name.ts'
import { saidByLab } from './said-by-lab.ts'
import { inRange, ipsOf, rangeOf } from './settings.ts'
import type { DnsmasqService } from './schema.ts'

/** What dnsmasq --test does not find: ranges and reservations outside the network or in each other's way, all in the side files. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return []
  const network = lab.networks[service.network]
  if (network === undefined) return [unknownNetwork(lab, service.network, servicePlace('dnsmasq', 'network'))]
  return [
    ...publicDomain(lab),
    ...options(service),
    ...servers(lab, service),
    ...upstream(service),
    ...ranges(lab, service),
    ...reservations(lab, service),
  ]
}

/** A domain that somebody may have registered, and not a subdomain of it. */
const registered = /^[^.]+\.(?:(?:ac|co|com|net|org)\.[a-z]{2}|[^.]+)$/
const privateEnding = /\.(?:arpa|corp|example|home|internal|intranet|invalid|lab|lan|local|localdomain|private|test)$/

function publicDomain({ domain }: Lab): readonly Finding[] {
  if (domain === null || !registered.test(domain) || privateEnding.test(domain)) return []
  const message = `dnsmasq answers for all of ${domain}, so public names such as www.${domain} do not resolve in the lab`
  return [doubt('public-domain', { file: labFile, path: ['domain'] }, message, `write  domain: lab.${domain}`)]
}

/** What the lab says itself; and quorate asks every server at port 53. */
function options({ additions = true, options: lines = [] }: DnsmasqService): readonly Finding[] {
  return lines.flatMap((line, index) => {
    if (!saidByLab(line, additions)) return []
    const at = servicePlace('dnsmasq', 'options', index)
    if (!additions) return [mistake('port-of-dnsmasq', at, `"${line}": clients ask at port 53`, 'remove the line')]
    const help = 'remove the line, or write all of dnsmasq.conf yourself, with "additions: false"'
    return [mistake('option-of-the-lab', at, `"${line}" is written by quorate, from the lab`, help)]
  })
}

function servers(lab: Lab, service: DnsmasqService): readonly Finding[] {
  return Object.keys(service.servers).flatMap((name) => {
    const host = lab.hosts[name]
    const at = servicePlace('dnsmasq', 'servers', name)
    if (host === undefined) return [unknownHost(Object.keys(lab.hosts), name, at)]
    if (ipsOf(host, service.network).length > 0) return elsewhere(lab, service, host)
    const message = `${name} serves "${service.network}" and has no address in it`
    return [
      mistakenKey(
        'server-without-address',
        hostPlace(host, 'addresses'),
        message,
        `give ${name} an address in "${service.network}"`,
      ),
    ]
  })
}

/** The deployment looks for the address there. */
function elsewhere(lab: Lab, { network, servers: all }: DnsmasqService, host: Host): readonly Finding[] {
  const [asked, known] = [all[host.name]?.interface, nodeInterface(lab, host, network)]
  if (asked === undefined || known === null || asked === known) return []
  const at = servicePlace('dnsmasq', 'servers', host.name, 'interface')
  const message = `${host.name} has its address in "${network}" on ${known}, not on ${asked}`
  return [doubt('server-on-another-interface', at, message, `write ${known}, or leave "interface" out`)]
}

function upstream(service: DnsmasqService): readonly Finding[] {
  return (service.upstream ?? []).flatMap((ip, index) =>
    isAddress(ip.replace(/#.*/, '')) && Number(ip.split('#')[1] ?? 53) <= 65_535
      ? []
      : [
          mistake(
            'not-an-address',
            servicePlace('dnsmasq', 'upstream', index),
            `"${ip}" is not an IP address`,
            'give the address of the DNS server, for example 192.0.2.53',
          ),
        ],
  )
}

interface Range {
  readonly text: string
  readonly at: Finding['at']
}

function ranges(lab: Lab, service: DnsmasqService): readonly Finding[] {
  const all = Object.entries(service.servers).flatMap(([server, { ranges: mine = [] }]) =>
    mine.map((text, index): Range => ({ text, at: servicePlace('dnsmasq', 'servers', server, 'ranges', index) })),
  )
  const whole = all.filter(({ text }) => isRange(lab, service, text))
  return [
    ...all
      .filter((range) => !whole.includes(range))
      .map(({ text, at }) => {
        const subnets = lab.networks[service.network]?.subnets.filter((subnet) => !subnet.includes(':')) ?? []
        const message = `"${text}" is not a range of IPv4 addresses in network "${service.network}" (${subnets.join(', ')})`
        return mistake('range-outside-network', at, message, 'write FIRST-LAST, both in the network')
      }),
    ...whole.flatMap(({ text, at }, index) => {
      const other = whole.slice(0, index).find((one) => overlap(one.text, text))
      if (other === undefined) return []
      return [
        mistake(
          'ranges-overlap',
          at,
          `${text} overlaps ${other.text}, and servers do not know which addresses the others gave out`,
          'give each server a range of its own',
        ),
      ]
    }),
    ...whole.flatMap(({ text, at }) => {
      const [first, ...more] = taken(lab, service).filter(({ ip }) => inRange(ip, text))
      if (first === undefined) return []
      const others = more.length === 0 ? '' : `, and ${more.map(({ ip }) => ip).join(', ')}, which are also taken`
      const message = `${text} contains ${first.ip}, which is ${first.by}${others}`
      return [mistake('range-holds-static-address', at, message, 'choose a range in which no address is taken')]
    }),
  ]
}

function isRange(lab: Lab, service: DnsmasqService, text: string): boolean {
  const [first, last] = rangeOf(text)
  if (!isAddress(first) || !isAddress(last) || text.includes(':')) return false
  const subnets = lab.networks[service.network]?.subnets ?? []
  const subnet = subnetOf(first, subnets)
  return subnet !== null && subnetOf(last, subnets) === subnet && addressNumber(first) <= addressNumber(last)
}

function overlap(a: string, b: string): boolean {
  return inRange(rangeOf(a)[0], b) || inRange(rangeOf(b)[0], a)
}

/** Addresses of the network that are somebody's already, in their order. */
function taken(lab: Lab, service: DnsmasqService): readonly { readonly ip: string; readonly by: string }[] {
  const all = [
    ...Object.values(lab.hosts).flatMap((host) =>
      ipsOf(host, service.network).map((ip) => ({ ip, by: `the address of ${host.name}` })),
    ),
    ...(lab.networks[service.network]?.router ?? []).map((ip) => ({ ip, by: 'the address of the virtual router' })),
    ...Object.entries(lab.networks[service.network]?.virtual ?? {}).flatMap(([name, ips]) =>
      ips.map((ip) => ({ ip, by: `the virtual address "${name}"` })),
    ),
    ...(lab.networks[service.network]?.subnets ?? []).flatMap((subnet) =>
      edgesOf(subnet).map((ip) => ({ ip, by: `the first or last address of ${subnet}, which no host can have` })),
    ),
  ]
  return all.toSorted((a, b) => Number(addressNumber(a.ip) - addressNumber(b.ip)))
}

function reservations(lab: Lab, service: DnsmasqService): readonly Finding[] {
  const all = Object.entries(service.reservations ?? {})
  // The first of several owners counts.
  const ownerOf = new Map(
    taken(lab, service)
      .toReversed()
      .map(({ ip, by }) => [ip, by]),
  )
  const byAddress = new Map<string, string>()
  const byMac = new Map<string, string>()
  return all.flatMap(([name, { mac, address }]) => {
    const at = (...path: readonly string[]) => servicePlace('dnsmasq', 'reservations', name, ...path)
    const found: Finding[] = []
    const subnets = lab.networks[service.network]?.subnets ?? []
    if (!isAddress(address) || address.includes(':') || subnetOf(address, subnets) === null) {
      found.push(
        mistake(
          'address-outside-network',
          at('address'),
          `${address} is not in network "${service.network}" (${subnets.join(', ')})`,
          'take a free address of the network',
        ),
      )
    }
    const same = byAddress.get(address)
    const owner = lab.hosts[name] === undefined ? ownerOf.get(address) : undefined
    const holder = same === undefined ? owner : `reserved for ${same}`
    if (same === undefined) byAddress.set(address, name)
    if (holder !== undefined)
      found.push(
        mistake(
          'address-taken',
          at('address'),
          `${address} is already ${holder}`,
          'take a free address of the network',
        ),
      )
    const twin = byMac.get(mac.toLowerCase())
    if (twin === undefined) byMac.set(mac.toLowerCase(), name)
    else
      found.push(
        mistake('mac-taken', at('mac'), `${twin} already has the MAC address ${mac}`, 'look it up in the guest'),
      )
    if ((Number.parseInt(mac.slice(0, 2), 16) & 1) === 1) {
      found.push(
        mistake(
          'mac-is-multicast',
          at('mac'),
          `${mac} is a multicast address, which no interface can have`,
          'use one whose first byte is even, for example bc:24:11:…',
        ),
      )
    }
    const host = lab.hosts[name]
    if (host !== undefined && !ipsOf(host, service.network).includes(address)) {
      found.push(
        mistakenKey(
          'name-taken',
          at(),
          `${name} is a host of this lab, with another address in "${service.network}"`,
          'choose another name, or use the host’s own address',
        ),
      )
    }
    return found
  })
}

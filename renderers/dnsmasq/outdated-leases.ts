/** Warns if the leases that clients already have name a router, DNS server or domain that goes away, or block a reservation. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, serviceDefinition, setDifference, type Host, type Lab, type LabEffect } from '../renderer.ts'
import { inflect, joinWithAnd } from '../shared/words.ts'
import type { DnsmasqService } from './schema.ts'
import { dnsmasqSettingsByHost, sortedReservations, type DnsmasqSettings } from './settings.ts'

const outdated = defineEffect('lease-outdated', 'notice', 'Outdates the DHCP leases in', 'network')
const blocked = defineEffect('lease-outdated', 'notice', 'Reserves a leased address for', 'guest')

export function describeOutdatedLeases(before: Lab, after: Lab): readonly LabEffect[] {
  return [...describeLostOptions(before, after), ...describeBlockedReservations(before, after)]
}

/** dnsmasq ignores a reservation while another client has a lease of its address (rfc2131.c). */
function describeBlockedReservations(before: Lab, after: Lab): readonly LabEffect[] {
  const old = serviceDefinition<DnsmasqService>(before, 'dnsmasq')
  const next = serviceDefinition<DnsmasqService>(after, 'dnsmasq')
  if (old === null || next === null) return []

  const holders = new Map(sortedReservations(before, old).map(({ ip, mac }) => [ip, mac]))
  return sortedReservations(after, next).flatMap(({ name, ip, mac }) => {
    const holder = holders.get(ip) ?? mac
    if (holder === mac || after.hosts[name]?.addresses[next.network]?.byDhcp !== true) return []

    const advice = `Reserve a free address instead, or end that lease on the server first (package dnsmasq-utils): dhcp_release INTERFACE ${ip} ${holder}`
    return [blocked(name, `${name} does not get ${ip} while it is leased to ${holder}. ${advice}`)]
  })
}

function describeLostOptions(before: Lab, after: Lab): readonly LabEffect[] {
  if (isDeepStrictEqual(listLeaseInputs(before), listLeaseInputs(after))) return []
  const old = Object.values(dnsmasqSettingsByHost(before)).filter(({ ranges }) => ranges.length > 0)
  if (old[0] === undefined) return []

  const { network, domain, ranges, own } = old[0]
  const next = Object.values(dnsmasqSettingsByHost(after)).filter((server) => server.network === network)
  const usesDhcp = (host?: Host) => host?.guest != null && host.addresses[network]?.byDhcp === true
  const guests = Object.values(after.hosts).filter((host) => usesDhcp(host) && usesDhcp(before.hosts[host.name]))

  // A router keeps working without dnsmasq.
  const { router = [], gateway = [] } = after.networks[network] ?? {}
  const routers = setDifference(old.flatMap(listRouters), [...next.flatMap(listRouters), ...router, ...gateway])
  const servers = setDifference(old.flatMap(listNameServers), next.flatMap(listNameServers))
  const lost = [
    routers.length > 0 && `the ${inflect(routers, 'router')} ${routers.join(', ')}`,
    servers.length > 0 && `the ${inflect(servers, 'DNS server')} ${servers.join(', ')}`,
    own !== true && domain !== null && domain !== after.domain && guests.length > 0 && `the search domain ${domain}`,
  ].filter((words) => words !== false)
  if (lost.length === 0) return []

  const kept = `DHCP clients in "${network}" keep ${joinWithAnd(lost)} ${describeLeaseTime(ranges[0]!.lease)}.`
  return [outdated(network, `${kept} ${adviseOnRenewal(guests)}`)]
}

/** These are much cheaper to compare than the settings, which list every host for every server. */
function listLeaseInputs(lab: Lab): readonly unknown[] {
  const service = serviceDefinition<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return []
  const addresses = Object.keys(service.servers).map((name) => lab.hosts[name]?.addresses[service.network])
  return [service, lab.domain, lab.networks[service.network], addresses]
}

function listRouters(settings: DnsmasqSettings): readonly string[] {
  return listAnnounced(settings, settings.routers, ['3', 'option:router'])
}

function listNameServers(settings: DnsmasqSettings): readonly string[] {
  return listAnnounced(settings, settings.servers, ['6', 'option:dns-server'])
}

/** Without the option, and in place of 0.0.0.0, dnsmasq announces its own address (dnsmasq(8), --dhcp-option). */
function listAnnounced(settings: DnsmasqSettings, generated: readonly string[], names: readonly string[]): string[] {
  const announced = settings.own === true ? [] : [...generated]
  let hasOption = announced.length > 0

  for (const line of settings.options ?? []) {
    const [key = '', ...fields] = line.split(/[=,]/).map((field) => field.trim())
    const [name = '', ...values] = fields.filter((field) => !field.startsWith('tag:'))
    if (!key.startsWith('dhcp-option') || !names.includes(name)) continue
    announced.push(...values)
    hasOption = true
  }

  const ownAddresses = settings.addresses.filter((ip) => !ip.includes(':'))
  return hasOption ? announced.flatMap((ip) => (ip === '0.0.0.0' ? ownAddresses : ip)) : ownAddresses
}

function describeLeaseTime(lease: string): string {
  if (lease === 'infinite') return 'indefinitely, because their leases never expire'
  return `for up to ${/\d$/.test(lease) ? `${lease} s` : lease}, until they renew their leases`
}

function adviseOnRenewal(guests: readonly Host[]): string {
  if (guests.length === 0) return 'To renew a lease after the deployment, reconnect or reboot the device.'

  const commands = guests.map(
    ({ name, guest }) => `${name} (${guest!.type === 'vm' ? 'qm' : 'pct'} reboot ${guest!.vmid} on ${guest!.node})`,
  )
  return `To renew them after the deployment, reboot ${joinWithAnd(commands)}, and reconnect any other device.`
}

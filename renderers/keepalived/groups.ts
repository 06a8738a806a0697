/** One pool per router. Backups are ordered before the master, so the virtual IP moves only once, at the end. */
import {
  networkAttachmentId,
  type Group,
  type Probe,
  type AgreementCheck,
  type ClientFacingService,
} from '../renderer.ts'
import { sortedEntries, unique, filterValues } from '../shared/collections.ts'
import { systemdUnitDependencyId, type GroupMember } from '../shared/model/group.ts'
import { unitActiveProbe } from '../shared/units/systemd.ts'
import { interfaceAddressProbe } from '../shared/network/probes.ts'
import type { KeepalivedHosts, KeepalivedSettings, VrrpInstance } from './settings.ts'

export function keepalivedAvailabilityGroups(byHost: KeepalivedHosts): readonly Group[] {
  const all = Object.values(byHost).flatMap(({ instances }) => instances)
  const byRouter = Object.fromEntries(Map.groupBy(all, ({ router }) => router))
  return sortedEntries(byRouter).map(([router, instances]) => {
    const { priorities, network, held } = instances[0]!
    const hosts = listRouterHosts(byHost, router).toSorted(
      (a, b) => (priorities[a] ?? 0) - (priorities[b] ?? 0) || (a < b ? -1 : 1),
    )
    const vips = unique(instances.flatMap(({ addresses }) => addresses)).toSorted()
    const ips = vips.map((address) => address.replace(/\/.*/, ''))
    return {
      id: `keepalived.${router}`,
      kind: 'pool',
      minimum: 1,
      soakSeconds: 3,
      members: hosts.map((host) => groupMember(router, host, byHost[host]!)),
      agree: ips.map(singleOwnerCheck),
      offers: routerOffers(network, held, ips),
    }
  })
}

export function listRouterHosts(byHost: KeepalivedHosts, router: string): readonly string[] {
  return Object.keys(filterValues(byHost, ({ instances }) => instances.some((instance) => instance.router === router)))
}

function groupMember(router: string, host: string, settings: KeepalivedSettings): GroupMember {
  const instances = settings.instances.filter((instance) => instance.router === router)
  // The host releases its virtual IPs if a unit that serves them fails.
  const needed = instances.flatMap(({ network, answering = [] }) => [
    networkAttachmentId(network, host),
    ...answering.map((unit) => systemdUnitDependencyId(unit, host)),
  ])
  const needs = unique(needed).map((id) => [id])
  return { id: `keepalived.${router}@${host}`, host, votes: 1, needs, provides: [], up: keepalivedProbes(instances) }
}

export function keepalivedProbes(instances: readonly VrrpInstance[]): readonly Probe[] {
  const addressProbes = instances.map((instance) => interfaceAddressProbe(instance.source, instance.interface, 10))
  return [unitActiveProbe('keepalived.service', 10), ...addressProbes]
}

function singleOwnerCheck(ip: string): AgreementCheck {
  const isIpv6 = ip.includes(':')
  const run = ['ip', '-o', isIpv6 ? '-6' : '-4', 'addr', 'show', 'to', `${ip}/${isIpv6 ? 128 : 32}`]
  return { title: `the owner of ${ip}`, run, pick: String.raw`\sinet6? (\S+)`, across: 'one' }
}

function routerOffers(network: string, held: string, ips: readonly string[]): readonly ClientFacingService[] {
  const label = held === 'router' ? 'the router' : `"${held}"`
  const offers: ClientFacingService[] = []
  for (const address of ips) offers.push({ kind: 'address', title: `${label} ${address}`, network, address })
  if (held === 'router') offers.push({ kind: 'way-out', title: `the way out of "${network}"`, network })
  return offers
}

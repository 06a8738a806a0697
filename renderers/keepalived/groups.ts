import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
import {
  networkAttachmentId,
  type AgreementCheck,
  type Group,
  type ClientFacingService,
  type PerHost,
} from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { systemdUnitDependencyId } from '../shared/units/unit-id.ts'
import { unique } from '../shared/collections.ts'
import type { VrrpInstance, KeepalivedSettings } from './settings.ts'

/**
 * Returns one pool per router. Backups are ordered before the master, so the virtual IP moves only once, at the end.
 */
export function keepalivedAvailabilityGroups(byHost: PerHost<KeepalivedSettings>): readonly Group[] {
  const allInstances = Object.entries(byHost).flatMap(([host, { instances }]) =>
    instances.map((instance) => ({ host, instance })),
  )
  const routers = unique(allInstances.map(({ instance }) => instance.router)).toSorted()
  return routers.map((router) => {
    const routerInstances = allInstances.filter(({ instance }) => instance.router === router)
    const priorities = routerInstances[0]?.instance.priorities ?? {}
    const hosts = unique(routerInstances.map(({ host }) => host)).toSorted(
      (a, b) => (priorities[a] ?? 0) - (priorities[b] ?? 0) || (a < b ? -1 : 1),
    )
    const members = hosts.map((host) => {
      const hostInstances = routerInstances.filter((entry) => entry.host === host).map(({ instance }) => instance)
      return groupMember(host, hostInstances)
    })
    const vips = unique(routerInstances.flatMap(({ instance }) => instance.addresses)).toSorted()
    return {
      id: `keepalived.${router}`,
      kind: 'pool',
      minimum: 1,
      soakSeconds: 3,
      members,
      agree: vips.map(singleOwnerCheck),
      offers: routerOffers(vips, routerInstances[0]?.instance),
    }
  })
}

function groupMember(host: string, instances: readonly VrrpInstance[]) {
  return {
    id: `keepalived.${instances[0]?.router ?? ''}@${host}`,
    host,
    votes: 1,
    // The host releases its virtual IPs if a unit that serves them fails.
    needs: unique(
      instances.flatMap(({ network, answering = [] }) => [
        networkAttachmentId(network, host),
        ...answering.map((unit) => systemdUnitDependencyId(unit, host)),
      ]),
    ).map((id) => [id]),
    provides: [],
    up: [
      systemdUnitActiveProbe('keepalived.service', 10),
      ...instances.map((entry) => interfaceAddressProbe(entry.source, entry.interface, 10)),
    ],
  }
}

function routerOffers(vips: readonly string[], instance: VrrpInstance | undefined): readonly ClientFacingService[] {
  if (instance === undefined) return []
  const { network, held } = instance
  const label = held === 'router' ? 'the router' : `"${held}"`
  const addresses = vips
    .map((address) => address.replace(/\/.*/, ''))
    .map((address): ClientFacingService => ({ kind: 'address', title: `${label} ${address}`, network, address }))
  return held === 'router'
    ? [...addresses, { kind: 'way-out', title: `the way out of "${network}"`, network }]
    : addresses
}

function singleOwnerCheck(address: string): AgreementCheck {
  const ip = address.replace(/\/.*/, '')
  const isIpv6 = ip.includes(':')
  return {
    title: `the owner of ${ip}`,
    run: ['ip', '-o', isIpv6 ? '-6' : '-4', 'addr', 'show', 'to', `${ip}/${isIpv6 ? 128 : 32}`],
    pick: String.raw`\sinet6? (\S+)`,
    across: 'one',
  }
}

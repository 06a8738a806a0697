/** Reports a guest whose default gateway depends on the names of its networks, and describes a changed one. */
import { defineEffect, type Attachment, type Lab, type LabEffect } from '../../renderer.ts'
import { formatNicId } from '../../shared/guests/nics.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { joinWithOr } from '../../shared/words.ts'
import { getsCloudInitDrive, resolveGuestSource, type GuestWithCreateOptions } from './guest-spec.ts'
import { buildGuestNics, listGatewayCandidates, listOwnIps } from './nics.ts'

interface DefaultRoute {
  readonly family: 4 | 6
  readonly network: string
  /** The bridge and VLAN, which stay when a network is renamed. */
  readonly nic: string
  /** Null if a DHCP server provides it. */
  readonly address: string | null
}

function setsOwnRoutes(lab: Lab, host: GuestWithCreateOptions): boolean {
  const { type, os, create } = host.guest
  const isAppliance = os === 'other' && create.existing === true
  return type === 'vm' && (isAppliance || getsCloudInitDrive(host, resolveGuestSource(lab, host)) === false)
}

function listDefaultRoutes(lab: Lab, host: GuestWithCreateOptions): readonly DefaultRoute[] {
  const routes: DefaultRoute[] = []
  for (const nic of buildGuestNics(lab, host))
    for (const option of nic.at) {
      const address = /^gw6?=(.+)/.exec(option)?.[1] ?? null
      if (address === null && option !== 'ip=dhcp') continue
      routes.push({ family: option.startsWith('gw6') ? 6 : 4, network: nic.network, nic: formatNicId(nic), address })
    }
  return routes
}

/** The choice itself stays, because deployed guests rely on it. */
export function checkAmbiguousGateway(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  if (Object.keys(host.addresses).length < 2 || setsOwnRoutes(lab, host)) return

  const listUsable = ({ family }: DefaultRoute) =>
    listGatewayCandidates(lab, host, family).filter(
      ({ network, address }) =>
        host.addresses[network]!.addresses.some((each) => each.family === family) &&
        !listOwnIps(lab, host, network).includes(address),
    )
  const ambiguous = listDefaultRoutes(lab, host).filter((route) => {
    const usable = listUsable(route)
    return usable.length > 1 && usable[0]?.address === route.address
  })

  for (const [chosen, routes] of Map.groupBy(ambiguous, ({ network }) => network)) {
    const choices = [...Map.groupBy(routes.flatMap(listUsable), ({ network }) => network)]
    const names = joinWithOr(choices.map(([network]) => `"${network}"`))
    const message = `${host.name} could inherit its default gateway from ${names}, and gets that of "${chosen}" only because this name sorts first`
    const edits = choices.map(([network, gateways]) => {
      const ips = gateways.map(({ address }) => address)
      return `to route through "${network}", ${suggestNamingGateway(host.addresses[network]!, ips)}`
    })
    report.at(chosen).warning('ambiguous-gateway', message, edits.join('  or, '))
  }
}

function suggestNamingGateway(nic: Attachment, inherited: readonly string[]): string {
  const { network, addresses, gateways, byDhcp, mac, vlan, bridge, options } = nic
  const formatList = (items: readonly string[]) => (items.length === 1 ? items.join() : `[${items.join(', ')}]`)
  const gateway = `gateway: ${formatList([...gateways, ...inherited])}`
  // A whole line would replace the NIC's other settings.
  if ((byDhcp ?? mac ?? vlan ?? bridge ?? options) !== undefined) return `give that NIC  ${gateway}`

  return `write  ${network}: { address: ${formatList(addresses.map(({ ip, prefix }) => `${ip}/${prefix}`))}, ${gateway} }`
}

const rerouted = defineEffect('guest-gateway-changed', 'notice', 'Changes the default gateway of', 'guest')

type GuestInLab = { readonly lab: Lab; readonly host: GuestWithCreateOptions }

/** A deployment does not notice a wrong gateway, because it reaches the guest through its node. */
export function describeGatewayChanges(old: GuestInLab, next: GuestInLab): readonly LabEffect[] {
  if (setsOwnRoutes(next.lab, next.host)) return []

  const { name } = next.host
  const routes = listDefaultRoutes(next.lab, next.host)
  const describe = ({ address, network }: DefaultRoute) => `${address ?? 'that of the DHCP server'} in ${network}`

  const sentences: string[] = []
  for (const route of listDefaultRoutes(old.lab, old.host)) {
    const successors = routes.filter(({ family }) => family === route.family)
    if (successors.some((each) => mayBeSameGateway(route, each))) continue

    const gateway = `${route.family === 6 ? 'IPv6 ' : ''}default gateway`
    sentences.push(
      successors[0] === undefined
        ? `${name} loses its ${gateway}, ${describe(route)}.`
        : `The ${gateway} of ${name} changes from ${describe(route)} to ${describe(successors[0])}.`,
    )
  }
  if (sentences.length === 0) return []
  return [rerouted(name, `${sentences.join(' ')} This affects its access to the internet and to other networks.`)]
}

function mayBeSameGateway(old: DefaultRoute, next: DefaultRoute): boolean {
  return old.address === next.address || (old.nic === next.nic && (old.address === null || next.address === null))
}

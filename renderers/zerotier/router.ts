/**
 * The address on the ZeroTier network that follows the guests' router. A client installs only one route per destination,
 * so gateways cannot replace each other without it.
 */
import {
  noEffect,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  virtualIps,
  type Lab,
  type Part,
} from '../renderer.ts'
import type { Reporter } from '../shared/model/findings.ts'
import {
  findContainingSubnet,
  ipFamily,
  isIpAddress,
  isIpAddressOrCidr,
  nextFreeIpInSubnet,
  subnetPrefixLength,
  unassignableIpReason,
} from '../shared/network/subnet.ts'
import {
  daemonReloadAction,
  enableAndRestartActions,
  hostPart,
  plainFile,
  stopAndDisableActions,
  unitActiveProbe,
  unitFile,
} from '../shared/units/systemd.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import followRouter from './follow-router.sh'
import { zerotierInterfaceName } from './naming.ts'
import type { ZerotierService } from './schema.ts'

export type ZerotierRouter = {
  readonly address: string
  /** The router's virtual IP in the lab. */
  readonly follows: string
}

const unit = 'quorate-zerotier-router.service'
const scriptPath = '/etc/quorate/zerotier-router.sh'

/**
 * The address has its own unit, because keepalived gives up all addresses of an instance when the interface of one is
 * missing. The unit only reads the router's state, and a change restarts neither keepalived nor ZeroTier.
 */
export function zerotierRouterPart(id: string, { address, follows }: ZerotierRouter, daemon: Part): Part {
  const origin = serviceLabPath('zerotier', 'router')
  const restart = enableAndRestartActions(unit)
  const text = `[Unit]
Description=The ZeroTier address that follows the router

[Service]
ExecStart=/bin/sh ${scriptPath} ${follows} ${address} ${zerotierInterfaceName(id)}
# Lets the script remove its address when it stops.
KillMode=mixed
Restart=always
RestartSec=5

[Install]
WantedBy=multi-user.target
`
  const onChange = { ...noEffect, acts: [daemonReloadAction, ...restart] }
  const script = { ...plainFile(origin, scriptPath, followRouter.text), onChange }

  return {
    ...hostPart('zerotier.router', [script, unitFile(origin, unit, text, restart)], stopAndDisableActions(unit)),
    // It must not precede the daemon's step, because a gateway counts as deployed once it has any of its parts.
    layer: daemon.layer,
    needs: {
      packages: { 'iputils-arping': '/usr/bin/arping', ...daemon.needs.packages },
      directories: [],
      hasVendorProgram: true,
    },
    probe: [unitActiveProbe(unit, 10)],
  }
}

export function resolveZerotierRouter(lab: Lab, { router }: ZerotierService): ZerotierRouter | undefined {
  if (router === undefined) return undefined
  const [follows] = virtualIps(lab.networks[router.network], router.follows ?? 'router')
  return follows === undefined ? undefined : { address: router.address, follows }
}

export function checkZerotierRouter(report: Reporter, lab: Lab, service: ZerotierService): void {
  if (service.router === undefined) return
  const { network, address, follows = 'router' } = service.router
  if (!isUsableAddress(service, address)) {
    const example = suggestAddress(service)
    const help = example === null ? 'add an IPv4 subnet to "subnets"' : `use a free one, such as  address: ${example}`
    report.at('address').error('zerotier-router-address', `${address} is not a host address in "subnets"`, help)
  }

  const atNetwork = report.at('network')
  if (!Object.hasOwn(lab.networks, network)) return report.add([unknownNetworkError(lab, network, atNetwork.location)])
  if (listRouterHosts(lab, network, follows).length === 0) {
    const name = service.router.follows ?? suggestVirtualIp(lab, network)
    const steps = listRouterHosts(lab, network, name).length === 0 ? [describeNewRouter(network, name)] : []
    if (name !== follows) steps.push(`add  follows: ${name}  here`)
    const message = `keepalived holds no virtual IP "${follows}" in network "${network}"`
    return atNetwork.error('zerotier-router-missing', message, steps.join('; then '))
  }

  const others = listRoutersWithoutZerotier(lab, service, network, follows).join(', ')
  if (others === '') return
  const problem = `the router of "${network}" can move to ${others}, where ZeroTier does not run`
  atNetwork.error('zerotier-router-not-gateway', problem, `add ${others} to "hosts"`)
}

/** Returns how to make several gateways replace each other, or undefined if the lab needs no such change. */
export function suggestZerotierFailover(lab: Lab, service: ZerotierService): string | undefined {
  const networks = Object.values(service.access ?? {})
    .map((rule) => rule.network)
    .toSorted()
  const network = networks.find((name) => listRouterHosts(lab, name, 'router').length > 1) ?? networks[0]
  if (service.router !== undefined || network === undefined) return undefined
  if (selectServiceHosts(lab, service.hosts).length < 2) return undefined
  // The user's own lines for keepalived may already hold an address on the interface.
  if (JSON.stringify(lab.services['keepalived'] ?? {}).includes(zerotierInterfaceName(service.id))) return undefined

  const address = suggestAddress(service)
  const follows = suggestVirtualIp(lab, network)
  const others = listRoutersWithoutZerotier(lab, service, network, follows)
  const steps: string[] = []
  if (address === null) steps.push('add an IPv4 subnet to "subnets"')
  if (listRouterHosts(lab, network, follows).length === 0) steps.push(describeNewRouter(network, follows))
  if (others.length > 0) steps.push(`add ${others.join(', ')} to "hosts"`)
  const named = follows === 'router' ? '' : ` follows: ${follows},`
  const line = `router: { network: ${network},${named} address: ${address ?? 'ADDRESS'} }`
  steps.push(`add  ${line}  with an address that no member has, and point the controller's route to it`)
  return steps.join('; then ')
}

/** A network with a "gateway" cannot also have a "router", and a new one would become the guests' default route. */
function suggestVirtualIp(lab: Lab, network: string): string {
  return virtualIps(lab.networks[network], 'router').length > 0 ? 'router' : 'zerotier'
}

function describeNewRouter(network: string, name: string): string {
  return `give "${network}" the virtual IP "${name}" in networks.yaml, with a router on the gateways in services/keepalived.yaml`
}

function isUsableAddress(service: ZerotierService, ip: string): boolean {
  const subnet = isIpAddress(ip) ? findContainingSubnet(ip, listIpv4Subnets(service)) : null
  return subnet !== null && unassignableIpReason({ ip, prefix: subnetPrefixLength(subnet), family: 4 }) === null
}

function suggestAddress(service: ZerotierService): string | null {
  const [subnet] = listIpv4Subnets(service)
  return subnet === undefined ? null : nextFreeIpInSubnet(subnet, new Set())
}

function listIpv4Subnets({ subnets }: ZerotierService): readonly string[] {
  return subnets.filter((subnet) => isIpAddressOrCidr(subnet) && ipFamily(subnet) === 4)
}

function listRoutersWithoutZerotier(
  lab: Lab,
  { hosts }: ZerotierService,
  network: string,
  follows: string,
): readonly string[] {
  const gateways = new Set(selectServiceHosts(lab, hosts).map(({ name }) => name))
  return listRouterHosts(lab, network, follows).filter((host) => !gateways.has(host))
}

type KeepalivedRouter = {
  readonly network: string
  readonly address?: string
  readonly priorities: Readonly<Record<string, number>>
}

function listRouterHosts(lab: Lab, network: string, follows: string): readonly string[] {
  const { routers = {} } = serviceDefinition<{ routers: Record<string, KeepalivedRouter> }>(lab, 'keepalived') ?? {}
  const isRouter = (each: KeepalivedRouter) => each.network === network && (each.address ?? 'router') === follows
  return Object.keys(Object.values(routers).find(isRouter)?.priorities ?? {}).toSorted()
}

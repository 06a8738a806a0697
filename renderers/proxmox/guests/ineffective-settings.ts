/** Reports settings of a new guest that Proxmox VE accepts, but that do not work as intended. */
import {
  warningFinding,
  hostLabPath,
  keyErrorFinding,
  serviceDefinition,
  virtualIps,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import type { VmOrContainerHost } from './select-guests.ts'
import { buildGuestNics } from './nics.ts'

export function findIneffectiveGuestSettings(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  return [
    ...findOwnGateway(lab, host),
    ...findMissingGateway(lab, host),
    ...findBadMounts(host),
    ...findIgnoredByHa(host),
  ]
}

/** The route is left as it is, because changing it would restart a VM. A VM with another system sets its own routes. */
function findOwnGateway(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  if (host.guest.type === 'vm' && host.guest.os === 'other') return []
  return buildGuestNics(lab, host).flatMap(({ network, at }) => {
    const own = listOwnIps(lab, host, network).find((ip) => at.includes(`gw=${ip}`) || at.includes(`gw6=${ip}`))
    if (own === undefined || host.addresses[network]!.gateways.includes(own)) return []
    const message = `${host.name} inherits its own address ${own} as its gateway, so it cannot reach the internet`
    const help = suggestGateway(lab, host, network, [own])
    return [warningFinding('guest-without-gateway', hostLabPath(host, 'addresses', network), message, help)]
  })
}

/** Warns only if the guest's node has a gateway in that network. Otherwise the network is isolated on purpose. */
function findMissingGateway(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  if (buildGuestNics(lab, host).some(({ at }) => at.some((option) => option.startsWith('gw') || option === 'ip=dhcp')))
    return []
  const routed = Object.values(lab.hosts[host.guest.node]?.addresses ?? {}).find(
    ({ network, gateways }) => gateways.length > 0 && Object.hasOwn(host.addresses, network),
  )
  if (routed === undefined) return []
  const { network, gateways } = routed
  const message = `${host.name} gets no default route, so it cannot reach the internet or install packages`
  const help = suggestGateway(lab, host, network, gateways)
  return [warningFinding('guest-without-gateway', hostLabPath(host, 'addresses', network), message, help)]
}

/** `gateways` are those of the guest's node. If the guest has or can take over one of them, it is the router. */
function suggestGateway(lab: Lab, host: VmOrContainerHost, network: string, gateways: readonly string[]): string {
  const { addresses, inherit, mac, vlan, bridge, options } = host.addresses[network]!
  if (listOwnIps(lab, host, network).some((ip) => gateways.includes(ip))) {
    const uplinks = Object.keys(host.addresses).filter((name) => name !== network)
    const uplink =
      uplinks.length === 0 ? 'it a NIC in its upstream network, with' : `its NIC in "${uplinks.join('" or "')}"`
    return `${host.name} is the router of "${network}", so give ${uplink} the upstream router as "gateway:", or "dhcp: true"`
  }
  const [usable] = addresses.flatMap(({ ip, prefix, family }) => {
    const gateway = gateways.find((each) => each.includes(':') === (family === 6))
    const hasSubnet = lab.networks[network]?.subnets.some((subnet) => subnet.endsWith(`/${prefix}`)) === true
    return gateway === undefined ? [] : [`{ address: ${hasSubnet ? ip : `${ip}/${prefix}`}, gateway: ${gateway} }`]
  })
  // The suggested line replaces the NIC's other settings.
  const hasOtherSettings = addresses.length > 1 || (inherit ?? mac ?? vlan ?? bridge ?? options) !== undefined
  return usable === undefined || hasOtherSettings
    ? `add "gateway:" with the address of the router in "${network}"`
    : `write  ${network}: ${usable}`
}

/** Includes the virtual IPs that the guest can take over. */
function listOwnIps(lab: Lab, host: VmOrContainerHost, network: string): readonly string[] {
  const { routers = {} } = serviceDefinition<{ routers: Record<string, VrrpRouter> }>(lab, 'keepalived') ?? {}
  return [
    ...host.addresses[network]!.addresses.map(({ ip }) => ip),
    ...Object.values(routers)
      .filter(({ priorities }) => Object.hasOwn(priorities, host.name))
      .flatMap((router) => virtualIps(lab.networks[router.network], router.address ?? 'router')),
  ]
}

interface VrrpRouter {
  readonly network: string
  readonly address?: string
  readonly priorities: object
}

function findBadMounts(host: VmOrContainerHost): readonly Finding[] {
  return Object.keys(host.guest.create?.mounts ?? {})
    .filter((folder) => /^\/(?:proc|sys)(?:\/|$)|^\/(?:dev|etc|usr|bin|sbin|lib)$/.test(folder))
    .map((folder) => {
      const message = `mounting an empty disk at ${folder} would prevent the container from starting`
      return keyErrorFinding(
        'mount-on-system',
        hostLabPath(host, 'create', 'mounts', folder),
        message,
        'use /srv, for example',
      )
    })
}

function findIgnoredByHa(host: VmOrContainerHost): readonly Finding[] {
  const { create, lossMinutes } = host.guest
  const keys = [
    ...(create?.boot === false ? ['boot'] : []),
    ...(['order', 'startDelay'] as const).filter((key) => create?.[key] !== undefined),
  ]
  return (lossMinutes === undefined ? [] : keys).map((key) => {
    const message = `"${key}" has no effect, because HA decides when ${host.name} starts`
    const help = `remove "${key}" or "survives"`
    return { ...warningFinding('no-effect', hostLabPath(host, 'create', key), message, help), canBeUnset: true }
  })
}

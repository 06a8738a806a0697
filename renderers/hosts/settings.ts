import { isContainerOfProxmox } from '../shared/lxc-on-proxmox.ts'
import { hostsOf, serviceOf, type Host, type Lab, type PerHost } from '../renderer.ts'
import type { HostsService } from './schema.ts'

export type HostsSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  readonly isContainerOfProxmox: boolean
  /** A VM with `create`. Absent for all other hosts. */
  readonly hasCloudInit?: true
  readonly lines: readonly { readonly ip: string; readonly names: readonly string[] }[]
}

/** Per host that gets the file. */
export function settings(lab: Lab): PerHost<HostsSettings> {
  const service = serviceOf<HostsService>(lab, 'hosts')
  if (service === null) return {}
  const { network } = service
  const named = Object.values(lab.hosts).filter((host) => host.addresses[network] !== undefined)
  const hosts = hostsOf(lab, service.hosts ?? ['all']).filter((host) => host.addresses[network] !== undefined)
  // One list for nearly all of them: it is as long as there are hosts.
  const common = named.flatMap((each) => linesOf(lab, network, each, false))
  return Object.fromEntries(
    hosts.map((host) => {
      const hasLess = linesOf(lab, network, host, true).length < linesOf(lab, network, host, false).length
      const lines = hasLess ? named.flatMap((each) => linesOf(lab, network, each, each === host)) : common
      const cloudInit =
        host.guest?.type === 'vm' && host.guest.create !== undefined ? { hasCloudInit: true as const } : {}
      return [
        host.name,
        { kind: host.kind, network, isContainerOfProxmox: isContainerOfProxmox(lab, host), ...cloudInit, lines },
      ]
    }),
  )
}

/**
 * A node of Proxmox VE has one address under its own name: pmxcfs tells the others the first that it finds, which would be another one as soon as
 * there is IPv6, and a node's address may not change once it is in a cluster (DOMAIN §12).
 */
function linesOf(lab: Lab, network: string, host: Host, isOwn: boolean): HostsSettings['lines'] {
  const ips = host.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
  const isOneOnly = isOwn && host.kind === 'node' && host.platform === 'proxmox'
  const names = lab.domain === null ? [host.name] : [`${host.name}.${lab.domain}`, host.name]
  return (isOneOnly ? ips.slice(0, 1) : ips).map((ip) => ({ ip, names }))
}

import { isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import { selectServiceHosts, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import type { HostsService } from './schema.ts'

export type EtcHostsSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  readonly isContainerOfProxmox: boolean
  /** Set for a VM with `create`, and absent for all other hosts. */
  readonly hasCloudInit?: true
  readonly lines: readonly { readonly ip: string; readonly names: readonly string[] }[]
}

/** Returns the settings of each host that gets the file. */
export function etcHostsSettingsByHost(lab: Lab): PerHost<EtcHostsSettings> {
  const service = serviceDefinition<HostsService>(lab, 'hosts')
  if (service === null) return {}
  const { network } = service
  const listedHosts = Object.values(lab.hosts).filter((host) => host.addresses[network] !== undefined)
  const hosts = selectServiceHosts(lab, service.hosts ?? ['all']).filter(
    (host) => (host.addresses[network]?.addresses.length ?? 0) > 0,
  )
  // Builds the common lines once and shares them between hosts, because the list is long in a large lab.
  const common = listedHosts.flatMap((listed) => hostLines(lab, network, listed, false))
  return Object.fromEntries(
    hosts.map((host) => {
      const needsOwnList = hostLines(lab, network, host, true).length < hostLines(lab, network, host, false).length
      const lines = needsOwnList
        ? listedHosts.flatMap((listed) => hostLines(lab, network, listed, listed === host))
        : common
      const cloudInit =
        host.guest?.type === 'vm' && host.guest.create !== undefined ? { hasCloudInit: true as const } : {}
      return [
        host.name,
        { kind: host.kind, network, isContainerOfProxmox: isProxmoxContainer(lab, host), ...cloudInit, lines },
      ]
    }),
  )
}

/**
 * A Proxmox VE node lists only one address for its own name, because the address of a cluster node must not change
 * (DOMAIN §12). pmxcfs announces the first address that it finds, so adding an IPv6 address would change the announced
 * one.
 */
function hostLines(lab: Lab, network: string, host: Host, isSelf: boolean): EtcHostsSettings['lines'] {
  const ips = host.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
  const isSingleAddress = isSelf && host.kind === 'node' && host.platform === 'proxmox'
  const names = lab.domain === null ? [host.name] : [`${host.name}.${lab.domain}`, host.name]
  return (isSingleAddress ? ips.slice(0, 1) : ips).map((ip) => ({ ip, names }))
}

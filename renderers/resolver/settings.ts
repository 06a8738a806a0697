import { isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import { selectServiceHosts, serviceDefinition, type Lab, type PerHost } from '../renderer.ts'
import type { ResolverService } from './schema.ts'

export type ResolvConfSettings = {
  readonly kind: 'node' | 'guest'
  readonly isContainerOfProxmox: boolean
  readonly domain: string | null
  readonly servers: readonly string[]
  /** Set if the host runs a DHCP client. */
  readonly byDhcp?: true
  /** Set if /etc/resolv.conf is a link to a file of systemd-resolved. Proxmox VE writes that file in its containers. */
  readonly usesResolved?: true
}

export function resolvConfSettingsByHost(lab: Lab): PerHost<ResolvConfSettings> {
  const service = serviceDefinition<ResolverService>(lab, 'resolver')
  if (service === null) return {}
  const { servers } = service
  return Object.fromEntries(
    selectServiceHosts(lab, service.hosts).map((host) => {
      const usesDhcp = Object.values(host.addresses).some(({ byDhcp }) => byDhcp === true)
      const dhcp = usesDhcp ? { byDhcp: true as const } : {}
      const isContainer = isProxmoxContainer(lab, host)
      const resolved = host.guest?.os === 'ubuntu' && !isContainer ? { usesResolved: true as const } : {}
      return [
        host.name,
        { kind: host.kind, isContainerOfProxmox: isContainer, domain: lab.domain, servers, ...dhcp, ...resolved },
      ]
    }),
  )
}

import { isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import { selectHosts, serviceDefinition, type Lab, type PerHost } from '../renderer.ts'
import type { ResolverService } from './schema.ts'

export type ResolvConfSettings = {
  readonly kind: 'node' | 'guest'
  readonly isContainerOfProxmox: boolean
  readonly domain: string | null
  readonly servers: readonly string[]
  /** Set if the host runs a DHCP client. */
  readonly byDhcp?: true
}

export function resolvConfSettingsByHost(lab: Lab): PerHost<ResolvConfSettings> {
  const service = serviceDefinition<ResolverService>(lab, 'resolver')
  if (service === null) return {}
  const { servers } = service
  return Object.fromEntries(
    selectHosts(lab, service.hosts).map((host) => {
      const usesDhcp = Object.values(host.addresses).some(({ byDhcp }) => byDhcp === true)
      const dhcp = usesDhcp ? { byDhcp: true as const } : {}
      const isContainer = isProxmoxContainer(lab, host)
      return [host.name, { kind: host.kind, isContainerOfProxmox: isContainer, domain: lab.domain, servers, ...dhcp }]
    }),
  )
}

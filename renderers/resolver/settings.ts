import { isContainerOfProxmox } from '../shared/lxc-on-proxmox.ts'
import { hostsOf, serviceOf, type Lab, type PerHost } from '../renderer.ts'
import type { ResolverService } from './schema.ts'

export type ResolverSettings = {
  readonly kind: 'node' | 'guest'
  readonly isContainerOfProxmox: boolean
  readonly domain: string | null
  readonly servers: readonly string[]
  /** A DHCP client is at work there. */
  readonly byDhcp?: true
}

/** Per host. */
export function settings(lab: Lab): PerHost<ResolverSettings> {
  const service = serviceOf<ResolverService>(lab, 'resolver')
  if (service === null) return {}
  const { servers } = service
  return Object.fromEntries(
    hostsOf(lab, service.hosts).map((host) => {
      const isLeased = Object.values(host.addresses).some(({ byDhcp }) => byDhcp === true)
      const leased = isLeased ? { byDhcp: true as const } : {}
      const isContainer = isContainerOfProxmox(lab, host)
      return [host.name, { kind: host.kind, isContainerOfProxmox: isContainer, domain: lab.domain, servers, ...leased }]
    }),
  )
}

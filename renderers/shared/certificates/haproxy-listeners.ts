/** Where HAProxy serves certificates, for the services that order or watch them. */
import { selectServiceHosts, serviceDefinition, virtualIps, type Host, type Lab } from '../model/lab.ts'
import { listIpsInNetwork } from '../network/attachments.ts'

export interface TlsListener {
  readonly host: string
  /** An ACME certificate, or else the secret haproxy.certificates.NAME. */
  readonly certificate: string
  /** May be a virtual IP that another host currently has. */
  readonly ip: string
  readonly port: number
}

type ListenAddress = { readonly network: string; readonly address?: string | undefined }
type ListenEntry = ListenAddress & { readonly port: number; readonly certificate?: string }
type HaproxyListeners = {
  readonly hosts: readonly string[]
  readonly frontends: Readonly<Record<string, { readonly listen: readonly ListenEntry[] }>>
}

export function haproxyTlsListeners(lab: Lab): readonly TlsListener[] {
  const service = serviceDefinition<HaproxyListeners>(lab, 'haproxy')
  if (service === null) return []
  const frontends = Object.entries(service.frontends).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const entries = frontends.flatMap(([, { listen }]) => listen)
  return selectServiceHosts(lab, service.hosts).flatMap((host) =>
    entries.flatMap(({ certificate, port, ...address }) =>
      certificate === undefined
        ? []
        : haproxyListenIps(lab, host, address).map((ip) => ({ host: host.name, certificate, ip, port })),
    ),
  )
}

/** Returns the addresses that a host binds for one "listen" entry. */
export function haproxyListenIps(lab: Lab, host: Host, { network, address = 'own' }: ListenAddress): readonly string[] {
  if (address !== 'own') return virtualIps(lab.networks[network], address)
  return listIpsInNetwork(host, network)
}

/** The DNS servers that the lab gives to a host. */
import { hostLabPath, isServiceHost, serviceDefinition, serviceLabPath, type Host, type Lab } from '../model/lab.ts'

export interface HostNameServers {
  readonly ips: readonly string[]
  /** The lab file that lists them. */
  readonly file: string
}

/** The resolver service replaces what Proxmox VE gives to a guest. Null if the lab sets neither. */
export function findNameServers(lab: Lab, host: Host): HostNameServers | null {
  const resolver = serviceDefinition<Record<'hosts' | 'servers', readonly string[]>>(lab, 'resolver')
  if (resolver !== null && isServiceHost(host, resolver.hosts))
    return { ips: resolver.servers, file: serviceLabPath('resolver').file }

  const ips = String(host.guest?.create?.options?.['nameserver'] ?? '').match(/[^\s,;]+/g)
  return ips === null ? null : { ips, file: hostLabPath(host).file }
}

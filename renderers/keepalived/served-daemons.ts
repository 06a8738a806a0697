/** Works out which of the lab's daemons clients use through a router's virtual IPs. */
import { isServiceHost, serviceDefinition, virtualIps, type Host, type Lab } from '../renderer.ts'
import { findNameServers } from '../shared/network/name-servers.ts'
import { routerVipName, type VrrpRouter } from './settings.ts'

export interface ServedDaemon {
  readonly unit: string
  /** The hosts and groups that run it. */
  readonly hosts: readonly string[]
  readonly port?: number
  /** Set if it listens only on its host's own addresses, and so never answers at a virtual IP. */
  readonly bindsOwnAddress?: true
}

/** The keys that are read from other services. */
interface Services {
  readonly custom: Record<string, { hosts: string[]; onChange?: { unit?: string; do?: string }[] }>
  readonly dnsmasq: { network: string; servers: Record<string, unknown>; options?: string[] }
  readonly etcd: { hosts: string[] }
  readonly haproxy: {
    backends: Record<string, { port: number; servers: Record<string, { address?: string; port?: number }> }>
  }
  readonly k3s: { network: string; servers: string[]; api?: string }
  readonly prometheus: { servers: string[] }
  readonly proxmox: { realms?: Record<string, { servers?: string[]; port?: number }> }
  readonly slapd: { hosts: string[] }
  readonly wireguard: { peers?: { dns?: string[] } }
}

function readService<Name extends keyof Services>(lab: Lab, name: Name): Services[Name] | null {
  return serviceDefinition<Services[Name]>(lab, name)
}

const ports = { dns: 53, ldaps: 636, etcd: 2379, k3s: 6443, proxmox: 8006, prometheus: 9090 } as const

/** Returns the daemons on the router's hosts that the lab refers to by a virtual IP. Leaves out proxied ports. */
export function listUsedDaemons(lab: Lab, router: VrrpRouter): readonly ServedDaemon[] {
  const holders = listHolders(lab, router)
  const daemons = listDaemons(lab, router).filter(({ hosts }) => holders.some((host) => isServiceHost(host, hosts)))
  if (daemons.length === 0) return []

  const used = listUsedPorts(lab, router)
  const traffic = listProxyFlows(lab, router).flatMap((flow) => flow.traffic)
  const proxied = traffic.flatMap((each) => ('ports' in each ? each.ports : []))
  return daemons.filter(({ port }) => port !== undefined && used.has(port) && !proxied.includes(port))
}

/**
 * The clients may all be outside the lab. Guests that share an address, and are the only hosts of a daemon, most likely
 * share it for that daemon. Nodes run too many daemons to tell.
 */
export function listLikelyDaemons(lab: Lab, router: VrrpRouter): readonly ServedDaemon[] {
  const holders = listHolders(lab, router)
  if (holders.some(({ kind }) => kind === 'node')) return []

  const daemons = listDaemons(lab, router).filter(({ bindsOwnAddress }) => bindsOwnAddress !== true)
  for (const { hosts, onChange = [] } of Object.values(readService(lab, 'custom') ?? {}))
    for (const { unit = '', do: verb = '' } of onChange)
      if (/^(?!systemd-|keepalived\.).*\.service$/.test(unit) && ['start', 'reload', 'restart'].includes(verb))
        daemons.push({ unit, hosts })
  return daemons.filter(({ hosts }) =>
    Object.values(lab.hosts).every((host) => isServiceHost(host, hosts) === holders.includes(host)),
  )
}

/** Returns the flows of the daemons that declare one of the virtual IPs themselves, as HAProxy does. */
export function listProxyFlows(lab: Lab, router: VrrpRouter): NonNullable<Lab['flows']> {
  const ips = listRouterIps(lab, router)
  return (lab.flows ?? []).filter(
    ({ to, moving }) =>
      moving?.addresses.some((ip) => ips.includes(ip)) && to.some((host) => Object.hasOwn(router.priorities, host)),
  )
}

export function listHolders(lab: Lab, { priorities }: VrrpRouter): readonly Host[] {
  return Object.keys(priorities).flatMap((name) => lab.hosts[name] ?? [])
}

export function listRouterIps(lab: Lab, router: VrrpRouter): readonly string[] {
  return virtualIps(lab.networks[router.network], routerVipName(router))
}

function listDaemons(lab: Lab, { network }: VrrpRouter): readonly ServedDaemon[] {
  const dnsmasq = readService(lab, 'dnsmasq')
  const bindsOwnAddress = true
  return [
    {
      unit: 'dnsmasq.service',
      port: ports.dns,
      hosts: dnsmasq?.network === network ? Object.keys(dnsmasq.servers) : [],
    },
    { unit: 'k3s.service', port: ports.k3s, hosts: readService(lab, 'k3s')?.servers ?? [] },
    { unit: 'pveproxy.service', port: ports.proxmox, hosts: readService(lab, 'proxmox') === null ? [] : ['nodes'] },
    { unit: 'slapd.service', port: ports.ldaps, hosts: readService(lab, 'slapd')?.hosts ?? [], bindsOwnAddress },
    { unit: 'etcd.service', port: ports.etcd, hosts: readService(lab, 'etcd')?.hosts ?? [], bindsOwnAddress },
    {
      unit: 'prometheus.service',
      port: ports.prometheus,
      hosts: readService(lab, 'prometheus')?.servers ?? [],
      bindsOwnAddress,
    },
  ]
}

function listUsedPorts(lab: Lab, router: VrrpRouter): ReadonlySet<number> {
  const ips = listRouterIps(lab, router)
  const used = new Set<number>()
  const add = (addresses: readonly string[] | undefined, port: number): void => {
    if (addresses?.some((ip) => ips.includes(ip))) used.add(port)
  }

  for (const host of Object.values(lab.hosts)) add(findNameServers(lab, host)?.ips, ports.dns)
  add(readService(lab, 'wireguard')?.peers?.dns, ports.dns)
  for (const line of readService(lab, 'dnsmasq')?.options ?? [])
    if (/^dhcp-option.*[=,:](?:6|dns-server),/.test(line)) add(line.split(/[\s,[\]]+/), ports.dns)

  const k3s = readService(lab, 'k3s')
  if (k3s?.api !== undefined) add(virtualIps(lab.networks[k3s.network], k3s.api), ports.k3s)
  for (const { servers, port = ports.ldaps } of Object.values(readService(lab, 'proxmox')?.realms ?? {}))
    add(servers, port)
  for (const backend of Object.values(readService(lab, 'haproxy')?.backends ?? {}))
    for (const { address = '', port = backend.port } of Object.values(backend.servers)) add([address], port)

  // URLs and ADDRESS:PORT, as in a datastore or a scrape target.
  for (const [, ip = '', port] of JSON.stringify(lab.services).matchAll(/["/[]([\da-f.:]+)\]?:(\d+)["/]/g))
    add([ip], Number(port))
  return used
}

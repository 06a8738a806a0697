/** Derives each host's VRRP instances from the routers of the lab. */
import { nodeInterfaceName } from '../shared/network/attachments.ts'
import { isAsFound, virtualIps, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { subnetPrefixLength, findContainingSubnet } from '../shared/network/subnet.ts'
import { unique, sortedEntries, omitUndefined, unlessEmpty } from '../shared/collections.ts'
import { vipsExcludedFromVrrpAdverts, linesAffectingVrrpProtocol } from './custom-lines.ts'
import type { KeepalivedService } from './schema.ts'

export const keepalivedConfPath = '/etc/keepalived/keepalived.conf'
export const waitScriptPath = '/etc/keepalived/quorate-wait-for-peers.sh'
const dropInPath = '/etc/systemd/system/keepalived.service.d/quorate.conf'

export type KeepalivedSettings = {
  readonly kind: 'node' | 'guest'
  /** Sorted by name. */
  readonly instances: readonly VrrpInstance[]
  /**
   * Set by "additions: false". keepalived.conf then contains only what the lab specifies, without quorate's additions.
   */
  readonly own?: true
  /** User-supplied lines that precede the instances. Absent if there are none. */
  readonly lines?: readonly string[]
  /**
   * Set if the wait-for-peers script is not deployed. That happens if as-found/ replaces the drop-in that would call
   * the script, and has no copy of the script.
   */
  readonly withoutWaitScript?: true
}

/** One vrrp_instance block, which is one router in one address family on one host. */
export type VrrpInstance = {
  /** The router's name, for example "services", with the suffix "_6" for IPv6. */
  readonly name: string
  readonly router: string
  readonly network: string
  /** The name of the virtual IPs that the router manages: "router", or a name under the network's "virtual:". */
  readonly held: string
  readonly interface: string
  readonly family: 4 | 6
  /** virtual_router_id, 1–255. */
  readonly id: number
  /** 1–254. The host with the highest priority is the master. */
  readonly priority: number
  /** The priorities of all the router's hosts, by host name. */
  readonly priorities: Readonly<Record<string, number>>
  /** Seconds between adverts. */
  readonly interval: number
  /** The number of consecutive adverts that a backup must miss before it takes over. Defaults to 3 (RFC 5798). */
  readonly missed?: number
  /**
   * The VRRP version. Version 3 is required for IPv6 and for fractional intervals, and has no passwords (RFC 5798,
   * section 9).
   */
  readonly version: 2 | 3
  readonly preempt: boolean
  /**
   * The VPN interface in the bridge. A router without preemption waits for it at boot. Absent for all other routers.
   */
  readonly carrier?: string
  /** The host's address in the network, used as the source of adverts. */
  readonly source: string
  /** All of the host's addresses in this network and family. Absent if `source` is the only one. */
  readonly own?: readonly string[]
  /** The other hosts' addresses, sorted by host name. */
  readonly peers: readonly string[]
  /** The virtual IPs with prefix length, for example "10.0.1.1/24". */
  readonly addresses: readonly string[]
  /** The ID of the password's secret, or null if there is no password. */
  readonly password: string | null
  /** The units that serve the virtual IPs. If one fails, another host takes over. Absent if none is known. */
  readonly answering?: readonly string[]
  /** The instance name in keepalived.conf. Absent if it equals `name`. */
  readonly called?: string
  /** User-supplied lines inside the instance. Absent if there are none. */
  readonly lines?: readonly string[]
  /**
   * The user-supplied lines that affect communication with the other hosts. An empty list means keepalived's defaults.
   * Absent if only quorate's own settings apply.
   */
  readonly speaks?: readonly string[]
}

export type VrrpRouter = KeepalivedService['routers'][string]

export type KeepalivedHosts = PerHost<KeepalivedSettings>

/** Returns the settings of each host that runs at least one router. */
export function keepalivedSettingsByHost(lab: Lab): KeepalivedHosts {
  const service = serviceDefinition<KeepalivedService>(lab, 'keepalived')
  if (service === null) return {}
  const routers = sortedEntries(service.routers)
  const byHost: Record<string, KeepalivedSettings> = {}
  for (const host of Object.values(lab.hosts)) {
    const instances: VrrpInstance[] = []
    for (const [name, router] of routers) {
      if (router.priorities[host.name] === undefined) continue
      for (const family of [4, 6] as const) {
        const base = buildInstance(lab, name, router, family, host)
        if (base !== null) instances.push(applyCustomLines(base, service, router, host.name))
      }
    }
    if (instances.length === 0) continue
    const lacksScript = isAsFound(lab, host.name, dropInPath) && !isAsFound(lab, host.name, waitScriptPath)
    byHost[host.name] = omitUndefined({
      kind: host.kind,
      instances,
      own: service.additions === false ? true : undefined,
      lines: service.options?.[host.name],
      withoutWaitScript: lacksScript ? true : undefined,
    })
  }
  return byHost
}

/** Returns the name under which the network defines the router's virtual IPs. */
export function routerVipName({ address }: VrrpRouter): string {
  return address ?? 'router'
}

/** Returns null if the network has no virtual IP in this family. */
function buildInstance(lab: Lab, name: string, router: VrrpRouter, family: 4 | 6, host: Host): VrrpInstance | null {
  const { interval = 1, preempt = true, priorities } = router
  const network = lab.networks[router.network]
  const vips = virtualIps(network, routerVipName(router)).filter((ip) => ip.includes(':') === (family === 6))
  const own = addressesInFamily(host, router.network, family)
  const [source] = own
  const nic = host.kind === 'guest' ? (router.interface ?? 'eth0') : nodeInterfaceName(lab, host, router.network)
  if (vips.length === 0 || source === undefined || nic === null) return null
  const carrier = host.kind === 'node' && !preempt ? (network?.interface ?? nic) : nic
  const others = Object.keys(priorities).filter((other) => other !== host.name)
  const subnetPrefix = (ip: string) => subnetPrefixLength(findContainingSubnet(ip, network?.subnets ?? []) ?? ip)
  return omitUndefined({
    name: family === 4 ? name : `${name}_6`,
    router: name,
    network: router.network,
    held: routerVipName(router),
    interface: nic,
    family,
    id: router.id,
    priority: priorities[host.name] ?? 0,
    priorities,
    interval,
    missed: router.missed,
    version: family === 6 || !Number.isInteger(interval) ? 3 : 2,
    preempt,
    carrier: carrier === nic ? undefined : carrier,
    source,
    own: own.length > 1 ? own : undefined,
    peers: others.toSorted().flatMap((other) => addressesInFamily(lab.hosts[other], router.network, family)[0] ?? []),
    addresses: vips.map((ip) => `${ip}/${router.prefix ?? subnetPrefix(ip)}`),
    password: router.password === true && family === 4 ? vrrpPasswordSecretId(name) : null,
    answering: unlessEmpty(unitsServingVips(lab, host, vips, router)),
  })
}

/** Services declare these units in their flows. The router's "unit" adds a daemon that quorate does not manage. */
function unitsServingVips(lab: Lab, host: Host, vips: readonly string[], { unit }: VrrpRouter): readonly string[] {
  const units = unit === undefined ? [] : [unit]
  for (const { to, moving } of lab.flows ?? [])
    if (to.includes(host.name) && moving?.addresses.some((ip) => vips.includes(ip))) units.push(moving.unit)
  return unique(units).toSorted()
}

function applyCustomLines(
  base: VrrpInstance,
  service: KeepalivedService,
  router: VrrpRouter,
  host: string,
): VrrpInstance {
  const { additions = true, options = {} } = service
  const lines = router.options?.[host]
  const protocolLines = linesAffectingVrrpProtocol(options[host] ?? [], lines ?? [])
  const excluded = vipsExcludedFromVrrpAdverts(lines ?? [])
  const customUnits = router.unit === undefined ? undefined : [router.unit]
  return omitUndefined({
    ...base,
    addresses: base.addresses.filter((address) => !excluded.includes(address.replace(/\/.*/, ''))),
    answering: additions ? base.answering : customUnits,
    called: base.family === 4 || router.instance === undefined ? router.instance : `${router.instance}_6`,
    lines,
    speaks: additions ? unlessEmpty(protocolLines) : protocolLines,
  })
}

export function vrrpPasswordSecretId(router: string): string {
  return `keepalived.${router}.password`
}

function addressesInFamily(host: Host | undefined, network: string, family: 4 | 6): readonly string[] {
  const all = host?.addresses[network]?.addresses ?? []
  return all.filter((address) => address.family === family).map(({ ip }) => ip)
}

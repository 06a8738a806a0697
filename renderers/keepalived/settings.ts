import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { isAsFound, virtualIps, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { subnetPrefixLength, findContainingSubnet } from '../shared/network/subnet.ts'
import { unique } from '../shared/collections.ts'
import { vipsExcludedFromVrrpAdverts, linesAffectingVrrpProtocol } from './custom-lines.ts'
import type { KeepalivedService } from './schema.ts'

export const keepalivedConfPath = '/etc/keepalived/keepalived.conf'
export const vrrpWaitForPeersScriptPath = '/etc/keepalived/quorate-wait-for-peers.sh'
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

export type VrrpRouterDefinition = KeepalivedService['routers'][string]

/** Returns the settings of each host that runs at least one router. */
export function keepalivedSettingsByHost(lab: Lab): PerHost<KeepalivedSettings> {
  const service = serviceDefinition<KeepalivedService>(lab, 'keepalived')
  if (service === null) return {}
  const routers = Object.entries(service.routers).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const hosts = Object.values(lab.hosts).map((host) => {
    const hostRouters = routers.filter(([, router]) => router.priorities[host.name] !== undefined)
    const instances = hostRouters.flatMap(([name, router]) =>
      families.flatMap((family) =>
        buildInstance(lab, name, router, family, host).map((base) =>
          applyCustomLines(base, service, router, host.name),
        ),
      ),
    )
    const lines = service.options?.[host.name]
    const customSettings = {
      ...(service.additions === false ? { own: true as const } : {}),
      ...(lines === undefined ? {} : { lines }),
      ...(isAsFound(lab, host.name, dropInPath) && !isAsFound(lab, host.name, vrrpWaitForPeersScriptPath)
        ? { withoutWaitScript: true as const }
        : {}),
    }
    return [host.name, { kind: host.kind, instances, ...customSettings }] as const
  })
  return Object.fromEntries(hosts.filter(([, { instances }]) => instances.length > 0))
}

const families = [4, 6] as const

/** Returns the name under which the network defines the router's virtual IPs. */
export function vrrpRouterVipName({ address }: VrrpRouterDefinition): string {
  return address ?? 'router'
}

/** Returns an empty list if the network has no virtual IP in this family. */
function buildInstance(
  lab: Lab,
  name: string,
  router: VrrpRouterDefinition,
  family: 4 | 6,
  host: Host,
): readonly VrrpInstance[] {
  const network = lab.networks[router.network]
  const vips = virtualIps(network, vrrpRouterVipName(router)).filter((ip) => ip.includes(':') === (family === 6))
  const own = addressesInFamily(host, router.network, family)
  const [source] = own
  const interfaceName =
    host.kind === 'guest' ? (router.interface ?? 'eth0') : nodeInterfaceNameForNetwork(lab, host, router.network)
  if (vips.length === 0 || source === undefined || interfaceName === null) return []
  const answering = unitsServingVips(lab, host, vips, router)
  const carrier =
    host.kind === 'node' && router.preempt === false ? (network?.interface ?? interfaceName) : interfaceName
  const others = Object.keys(router.priorities).filter((other) => other !== host.name)
  return [
    {
      name: family === 4 ? name : `${name}_6`,
      router: name,
      network: router.network,
      held: vrrpRouterVipName(router),
      interface: interfaceName,
      family,
      id: router.id,
      priority: router.priorities[host.name] ?? 0,
      priorities: router.priorities,
      interval: router.interval ?? 1,
      ...(router.missed === undefined ? {} : { missed: router.missed }),
      version: family === 6 || !hasWholeSecondAdvertInterval(router) ? 3 : 2,
      preempt: router.preempt ?? true,
      ...(carrier === interfaceName ? {} : { carrier }),
      source,
      ...(own.length > 1 ? { own } : {}),
      peers: others.toSorted().flatMap((other) => firstHostIpInFamily(lab.hosts[other], router.network, family) ?? []),
      addresses: vips.map(
        (ip) => `${ip}/${router.prefix ?? subnetPrefixLength(findContainingSubnet(ip, network?.subnets ?? []) ?? ip)}`,
      ),
      password: router.password === true && family === 4 ? vrrpPasswordSecretId(name) : null,
      ...(answering.length === 0 ? {} : { answering }),
    },
  ]
}

function applyCustomLines(
  base: VrrpInstance,
  { additions = true, options = {} }: KeepalivedService,
  router: VrrpRouterDefinition,
  host: string,
): VrrpInstance {
  const lines = router.options?.[host]
  const protocolLines = linesAffectingVrrpProtocol(options[host] ?? [], lines ?? [])
  const instanceName = base.family === 4 || router.instance === undefined ? router.instance : `${router.instance}_6`
  const { answering, ...rest } = base
  const excluded = vipsExcludedFromVrrpAdverts(lines ?? [])
  const tracked = additions ? answering : router.unit === undefined ? undefined : [router.unit]
  return {
    ...rest,
    addresses: base.addresses.filter((address) => !excluded.includes(address.replace(/\/.*/, ''))),
    ...(tracked === undefined ? {} : { answering: tracked }),
    ...(instanceName === undefined ? {} : { called: instanceName }),
    ...(lines === undefined ? {} : { lines }),
    ...(additions && protocolLines.length === 0 ? {} : { speaks: protocolLines }),
  }
}

/**
 * Returns the systemd units that serve the virtual IPs. Services declare such units in their flows. The router's "unit"
 * key adds a daemon that quorate does not manage.
 */
function unitsServingVips(
  { flows = [] }: Lab,
  { name }: Host,
  addresses: readonly string[],
  { unit }: VrrpRouterDefinition,
): readonly string[] {
  const vipFlows = flows.filter(
    ({ to, moving }) => to.includes(name) && moving?.addresses.some((ip) => addresses.includes(ip)),
  )
  const serviceUnits = vipFlows.flatMap(({ moving }) => moving?.unit ?? [])
  return unique(unit === undefined ? serviceUnits : [...serviceUnits, unit]).toSorted()
}

export function hasWholeSecondAdvertInterval(router: VrrpRouterDefinition): boolean {
  return Number.isInteger(router.interval ?? 1)
}

export function vrrpPasswordSecretId(router: string): string {
  return `keepalived.${router}.password`
}

/** Returns a host's first address of the given family in a network. */
export function firstHostIpInFamily(host: Host | undefined, network: string, family: 4 | 6): string | null {
  return addressesInFamily(host, network, family)[0] ?? null
}

function addressesInFamily(host: Host | undefined, network: string, family: 4 | 6): readonly string[] {
  const all = host?.addresses[network]?.addresses ?? []
  return all.filter((address) => address.family === family).map(({ ip }) => ip)
}

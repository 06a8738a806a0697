import { nodeInterface } from '../shared/network/node-interface.ts'
import { isAsFound, movingAddresses, serviceOf, type Host, type Lab, type PerHost } from '../renderer.ts'
import { prefixOf, subnetOf } from '../shared/network/subnet.ts'
import { excludedIn, spokenIn } from './own-lines.ts'
import type { KeepalivedService } from './schema.ts'

export const path = '/etc/keepalived/keepalived.conf'
export const waitScriptPath = '/etc/keepalived/quorate-wait-for-peers.sh'
const dropInPath = '/etc/systemd/system/keepalived.service.d/quorate.conf'

export type KeepalivedSettings = {
  readonly kind: 'node' | 'guest'
  /** Sorted by name. */
  readonly instances: readonly Instance[]
  /** keepalived.conf has only what the lab says. Absent where it has quorate's additions. */
  readonly own?: true
  /** Lines of one's own before the instances. Absent where there are none. */
  readonly lines?: readonly string[]
  /** The drop-in is in as-found/ and the script is not, so nothing would call the script. */
  readonly withoutWaitScript?: true
}

/** One vrrp_instance: a router in one family, as one host plays it. */
export type Instance = {
  /** "services"; with the suffix "_6" for IPv6. */
  readonly name: string
  readonly router: string
  readonly network: string
  /** "router", or the name of other addresses of the network. */
  readonly held: string
  readonly interface: string
  readonly family: 4 | 6
  /** virtual_router_id, 1–255. */
  readonly id: number
  /** 1–254; the highest is the master. */
  readonly priority: number
  /** Priorities of all, by host. */
  readonly priorities: Readonly<Record<string, number>>
  /** Seconds between adverts. */
  readonly interval: number
  /** Adverts in a row that a backup misses before it takes over. Absent: 3, by RFC 5798. */
  readonly missed?: number
  /** Of VRRP: 3 for IPv6 and for parts of a second, and it has no passwords (RFC 5798, section 9). */
  readonly version: 2 | 3
  readonly preempt: boolean
  /** The VPN's interface in the bridge, for which a router without preemption waits at boot. Absent for all others. */
  readonly carrier?: string
  /** The host's own address in the network, that it speaks from. */
  readonly source: string
  /** All that it has there in the family. Absent where that is the one. */
  readonly own?: readonly string[]
  /** The others' addresses, sorted by host. */
  readonly peers: readonly string[]
  /** The virtual addresses with their prefix: "10.0.1.1/24". */
  readonly addresses: readonly string[]
  /** The secret's id; null where there is no password. */
  readonly password: string | null
  /** Units that answer at the addresses: where one is dead, another host takes them. Absent where none is known. */
  readonly answering?: readonly string[]
  /** As keepalived calls it. Absent where that is the name. */
  readonly called?: string
  /** Lines of one's own in it. Absent where there are none. */
  readonly lines?: readonly string[]
  /** How the host speaks to the others in it, where one's own lines say that; with nothing else, as keepalived does by itself. Absent where quorate says it. */
  readonly speaks?: readonly string[]
}

export type Router = KeepalivedService['routers'][string]

/** Per host, the routers it takes part in. */
export function settings(lab: Lab): PerHost<KeepalivedSettings> {
  const service = serviceOf<KeepalivedService>(lab, 'keepalived')
  if (service === null) return {}
  const routers = Object.entries(service.routers).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const hosts = Object.values(lab.hosts).map((host) => {
    const mine = routers.filter(([, router]) => router.priorities[host.name] !== undefined)
    const instances = mine.flatMap(([name, router]) =>
      families.flatMap((family) =>
        instance(lab, name, router, family, host).map((one) => withOwn(one, service, router, host.name)),
      ),
    )
    const lines = service.options?.[host.name]
    const own = {
      ...(service.additions === false ? { own: true as const } : {}),
      ...(lines === undefined ? {} : { lines }),
      ...(isAsFound(lab, host.name, dropInPath) && !isAsFound(lab, host.name, waitScriptPath)
        ? { withoutWaitScript: true as const }
        : {}),
    }
    return [host.name, { kind: host.kind, instances, ...own }] as const
  })
  return Object.fromEntries(hosts.filter(([, { instances }]) => instances.length > 0))
}

const families = [4, 6] as const

/** What a router holds, by the name that it has in the network. */
export function heldBy({ address }: Router): string {
  return address ?? 'router'
}

/** None where the network has no virtual address of the family. */
function instance(lab: Lab, name: string, router: Router, family: 4 | 6, host: Host): readonly Instance[] {
  const network = lab.networks[router.network]
  const virtual = movingAddresses(network, heldBy(router)).filter((ip) => ip.includes(':') === (family === 6))
  const own = addressesIn(host, router.network, family)
  const [source] = own
  const interfaceName = host.kind === 'guest' ? (router.interface ?? 'eth0') : nodeInterface(lab, host, router.network)
  if (virtual.length === 0 || source === undefined || interfaceName === null) return []
  const answering = unitsBehind(lab, host, virtual, router)
  const carrier =
    host.kind === 'node' && router.preempt === false ? (network?.interface ?? interfaceName) : interfaceName
  const others = Object.keys(router.priorities).filter((other) => other !== host.name)
  return [
    {
      name: family === 4 ? name : `${name}_6`,
      router: name,
      network: router.network,
      held: heldBy(router),
      interface: interfaceName,
      family,
      id: router.id,
      priority: router.priorities[host.name] ?? 0,
      priorities: router.priorities,
      interval: router.interval ?? 1,
      ...(router.missed === undefined ? {} : { missed: router.missed }),
      version: family === 6 || !isWhole(router) ? 3 : 2,
      preempt: router.preempt ?? true,
      ...(carrier === interfaceName ? {} : { carrier }),
      source,
      ...(own.length > 1 ? { own } : {}),
      peers: others.toSorted().flatMap((other) => addressIn(lab.hosts[other], router.network, family) ?? []),
      addresses: virtual.map((ip) => `${ip}/${router.prefix ?? prefixOf(subnetOf(ip, network?.subnets ?? []) ?? ip)}`),
      password: router.password === true && family === 4 ? passwordId(name) : null,
      ...(answering.length === 0 ? {} : { answering }),
    },
  ]
}

function withOwn(
  one: Instance,
  { additions = true, options = {} }: KeepalivedService,
  router: Router,
  host: string,
): Instance {
  const lines = router.options?.[host]
  const speaks = spokenIn(options[host] ?? [], lines ?? [])
  const called = one.family === 4 || router.instance === undefined ? router.instance : `${router.instance}_6`
  const { answering, ...bare } = one
  const apart = excludedIn(lines ?? [])
  const watched = additions ? answering : router.unit === undefined ? undefined : [router.unit]
  return {
    ...bare,
    addresses: one.addresses.filter((address) => !apart.includes(address.replace(/\/.*/, ''))),
    ...(watched === undefined ? {} : { answering: watched }),
    ...(called === undefined ? {} : { called }),
    ...(lines === undefined ? {} : { lines }),
    ...(additions && speaks.length === 0 ? {} : { speaks }),
  }
}

/** What services say of themselves, and what the lab says of a daemon that is none of them. */
function unitsBehind(
  { flows = [] }: Lab,
  { name }: Host,
  addresses: readonly string[],
  { unit }: Router,
): readonly string[] {
  const mine = flows.filter(
    ({ to, moving }) => to.includes(name) && moving?.addresses.some((ip) => addresses.includes(ip)),
  )
  const known = mine.flatMap(({ moving }) => moving?.unit ?? [])
  return [...new Set(unit === undefined ? known : [...known, unit])].toSorted()
}

/** Adverts come every so many whole seconds. */
export function isWhole(router: Router): boolean {
  return Number.isInteger(router.interval ?? 1)
}

/** The secret of a router. */
export function passwordId(router: string): string {
  return `keepalived.${router}.password`
}

/** A host's first address of a family in a network. */
export function addressIn(host: Host | undefined, network: string, family: 4 | 6): string | null {
  return addressesIn(host, network, family)[0] ?? null
}

function addressesIn(host: Host | undefined, network: string, family: 4 | 6): readonly string[] {
  const all = host?.addresses[network]?.addresses ?? []
  return all.filter((address) => address.family === family).map(({ ip }) => ip)
}

/** Resolves the frontends and backends of services/haproxy.yaml for each instance. */
import { serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { acmeCertificate, listPveproxyHttpCertificates, haproxyListenIps } from '../shared/certificates.ts'
import { sortedEntries, unique } from '../shared/collections.ts'
import { selectHostsInOrder, formatHostAndPort } from '../shared/service-members.ts'
import type { HaproxyService } from './schema.ts'

export type FrontendDefinition = HaproxyService['frontends'][string]
export type ListenDefinition = FrontendDefinition['listen'][number]
export type BackendDefinition = HaproxyService['backends'][string]
type HaproxyMode = NonNullable<FrontendDefinition['mode']>

/** Each value includes its unit. */
type HaproxyTimeouts = Readonly<Record<'connect' | 'client' | 'server' | 'request' | 'tunnel' | 'reload', string>>

export const haproxyMetricsPort = 8404

export type HaproxySettings = {
  readonly kind: 'node' | 'guest'
  /** The instance's position in the update order, starting at 0. */
  readonly rank: number
  /** The attached networks in which the instance listens or connects to backend servers, sorted. */
  readonly networks: readonly string[]
  readonly timeouts: HaproxyTimeouts
  /** Sorted by name. */
  readonly frontends: readonly FrontendSettings[]
  /** Sorted by name. */
  readonly backends: readonly BackendSettings[]
  /** The sockets that serve metrics, in addition to the root-only status socket. */
  readonly metrics: readonly ListenSocket[]
  /** Absent if every certificate is a secret. */
  readonly acme?: {
    /** The certificates that come from ACME, sorted. */
    readonly certificates: readonly string[]
    /** The DNS names of each of those certificates. */
    readonly dnsNames?: Readonly<Record<string, readonly string[]>>
    /** The DNS names whose HTTP challenges HAProxy answers. */
    readonly challengeNames: readonly string[]
  }
}

/** An address and port to listen on. */
export type ListenSocket = {
  readonly network: string
  readonly ip: string
  readonly port: number
  /** The name of the TLS certificate, or null for no TLS. */
  readonly certificate: string | null
}

export type FrontendSettings = {
  readonly name: string
  readonly mode: HaproxyMode
  readonly sockets: readonly ListenSocket[]
  readonly redirect: boolean
  readonly backend: string | null
  /** Sorted by host. */
  readonly routes: readonly { readonly host: string; readonly backend: string }[]
}

export type BackendSettings = {
  readonly name: string
  readonly mode: HaproxyMode
  readonly balance: string
  readonly check: { readonly path: string; readonly status: number; readonly host: string } | null
  readonly needed: boolean
  /** Absent without TLS. `ca` is in PEM, or null to trust the system's roots. */
  readonly tls?: { readonly verify: boolean; readonly name: string | null; readonly ca: string | null }
  /** Sorted by name. */
  readonly servers: readonly {
    readonly name: string
    /** Address and port, for example "10.0.1.21:8080". */
    readonly target: string
    readonly weight: number | null
    readonly backup: boolean
  }[]
}

const defaultTimeouts = { connect: '5s', client: '30s', server: '30s', request: '10s', tunnel: '1h', reload: '12h' }

/** The settings are identical on all HAProxy hosts, except for each host's own addresses. */
export function haproxySettingsByHost(lab: Lab): PerHost<HaproxySettings> {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return {}
  const hosts = selectHostsInOrder(lab, service.hosts)
  return Object.fromEntries(hosts.map((host, rank) => [host.name, instanceSettings(lab, service, host, rank)]))
}

function instanceSettings(lab: Lab, service: HaproxyService, host: Host, rank: number): HaproxySettings {
  const definitions = sortedEntries(frontendsWithChallengeListeners(lab, service))
  const frontends = definitions.map(([name, definition]) => frontendSettings(lab, host, name, definition))
  const { metrics } = service
  const endpoints = [...allListenEntries(service), ...(metrics ? [metrics] : []), ...Object.values(service.backends)]
  const networks = unique(endpoints.map(({ network }) => network)).toSorted()
  const acme = acmeSettings(lab, service, certificateNames(frontends))
  return {
    kind: host.kind,
    rank,
    networks: networks.filter((network) => host.addresses[network] !== undefined),
    timeouts: { ...defaultTimeouts, ...service.timeouts },
    frontends,
    backends: sortedEntries(service.backends).map(([name, definition]) => backendSettings(lab, name, definition)),
    metrics: metrics ? haproxyListenSockets(lab, host, { port: haproxyMetricsPort, ...metrics }) : [],
    ...(acme && { acme }),
  }
}

function acmeSettings(lab: Lab, service: HaproxyService, used: readonly string[]): HaproxySettings['acme'] {
  const listNames = (certificate: string) => acmeCertificate(lab, certificate)?.names ?? []
  const certificates = used.filter((name) => acmeCertificate(lab, name) !== null)
  const forFrontends = allListenEntries(service).flatMap((listen) => httpValidatedNames(lab, listen))
  const forNodes = listPveproxyHttpCertificates(lab).flatMap(({ certificate }) => listNames(certificate))
  const challengeNames = unique([...forFrontends, ...forNodes]).toSorted()
  const dnsNames = Object.fromEntries(certificates.map((name) => [name, listNames(name)]))
  return certificates.length + challengeNames.length === 0 ? undefined : { certificates, dnsNames, challengeNames }
}

/** Returns the certificates that the frontends use, sorted. */
export function certificateNames(frontends: readonly FrontendSettings[]): readonly string[] {
  const names = frontends.flatMap(({ sockets }) => sockets.flatMap(({ certificate }) => certificate ?? []))
  return unique(names).toSorted()
}

function frontendSettings(lab: Lab, host: Host, name: string, definition: FrontendDefinition): FrontendSettings {
  return {
    name,
    mode: definition.mode ?? 'http',
    sockets: definition.listen.flatMap((listen) => haproxyListenSockets(lab, host, listen)),
    redirect: definition.redirect === 'https',
    backend: definition.backend ?? null,
    routes: sortedEntries(definition.routes ?? {}).map(([route, to]) => ({ host: route, backend: to })),
  }
}

function backendSettings(lab: Lab, name: string, definition: BackendDefinition): BackendSettings {
  const { check, tls } = definition
  const { verify = true, caFile } = tls ?? {}
  const ca = verify && caFile !== undefined ? `${(lab.files[caFile] ?? '').trim()}\n` : null
  return {
    name,
    mode: definition.mode ?? 'http',
    balance: definition.balance ?? 'roundrobin',
    check: check === undefined ? null : { path: check.path, status: check.status ?? 200, host: check.host ?? name },
    needed: definition.needed ?? false,
    ...(tls && { tls: { verify, name: tls.name ?? null, ca } }),
    servers: sortedEntries(definition.servers).flatMap(([server, { weight = null, backup = false }]) => {
      const target = backendServerTarget(lab, definition, server)
      return target === null ? [] : [{ name: server, target, weight, backup }]
    }),
  }
}

/** Returns ADDRESS:PORT, with the server's explicit address or else the first one of the host with that name. */
export function backendServerTarget(lab: Lab, backend: BackendDefinition, server: string): string | null {
  const { address, port = backend.port } = backend.servers[server]!
  const ip = address ?? lab.hosts[server]?.addresses[backend.network]?.addresses[0]?.ip
  return ip === undefined ? null : formatHostAndPort(ip, port)
}

/** Returns all sockets that a host binds for one "listen" entry. */
export function haproxyListenSockets(lab: Lab, host: Host, listen: ListenDefinition): readonly ListenSocket[] {
  const { network, address, port, certificate = null } = listen
  return haproxyListenIps(lab, host, { network, address }).map((ip) => ({ network, ip, port, certificate }))
}

/** For example "10.0.1.21:8080" or "[fd00:1::21]:8080". */
export function formatSocketAddress({ ip, port }: ListenSocket): string {
  return formatHostAndPort(ip, port)
}

export const challengePort = 80
/** The schema allows no dot in the names of other frontends. */
const challengeFrontendName = 'quorate.acme'

/**
 * Returns the lab's frontends, plus one for the addresses on which nothing else would receive ACME's HTTP challenges.
 * HAProxy answers them without any state, because the answer is the token followed by the thumbprint of the account's
 * key (RFC 8555, section 8.3). So any instance can answer for any other.
 */
export function frontendsWithChallengeListeners(lab: Lab, service: HaproxyService): HaproxyService['frontends'] {
  const byAddress = Object.fromEntries(Map.groupBy(allListenEntries(service), listenAddressKey))
  const listen: ListenDefinition[] = []
  for (const [, entries] of sortedEntries(byAddress)) {
    const validated = entries.find((entry) => httpValidatedNames(lab, entry).length > 0)
    if (validated === undefined || entries.some(({ port }) => port === challengePort)) continue
    listen.push({ network: validated.network, address: validated.address ?? 'own', port: challengePort })
  }
  return listen.length === 0 ? service.frontends : { ...service.frontends, [challengeFrontendName]: { listen } }
}

/** Challenges for other names still go to the backends. */
export function httpValidatedNames(lab: Lab, { certificate }: ListenDefinition): readonly string[] {
  const found = certificate === undefined ? null : acmeCertificate(lab, certificate)
  return found === null || found.dns !== undefined ? [] : found.names
}

export function allListenEntries({ frontends }: HaproxyService): readonly ListenDefinition[] {
  return Object.values(frontends).flatMap(({ listen }) => listen)
}

export function listenAddressKey({ network, address = 'own' }: ListenDefinition): string {
  return `${network} ${address}`
}

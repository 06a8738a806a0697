import { selectServiceHosts, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { acmeCertificate } from '../shared/certificates/acme-certificates.ts'
import { listPveproxyHttpCertificates } from '../shared/certificates/pveproxy-uses.ts'
import { haproxyListenIps } from '../shared/certificates/haproxy-listeners.ts'
import { sortedEntries, unique } from '../shared/collections.ts'
import { frontendsWithChallengeListeners, httpChallengeNames } from './acme-challenge.ts'
import {
  haproxyMetricsPort,
  type HaproxyBackendDefinition,
  type HaproxyFrontendDefinition,
  type HaproxyListenDefinition,
  type HaproxyMode,
  type HaproxyServerDefinition,
  type HaproxyTimeouts,
} from './definition.ts'
import type { HaproxyService } from './schema.ts'

export type HaproxySettings = {
  readonly kind: 'node' | 'guest'
  /** The instance's position in the update order, starting at 0. */
  readonly rank: number
  /** The attached networks in which the instance listens or connects to backend servers, sorted. */
  readonly networks: readonly string[]
  readonly timeouts: HaproxyTimeouts
  /** Sorted by name. */
  readonly frontends: readonly HaproxyFrontendSettings[]
  /** Sorted by name. */
  readonly backends: readonly HaproxyBackendSettings[]
  /** The sockets that serve metrics, in addition to the root-only status socket. */
  readonly metrics: readonly HaproxyListenSocket[]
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
export type HaproxyListenSocket = {
  readonly network: string
  readonly ip: string
  readonly port: number
  /** The name of the TLS certificate, or null for no TLS. */
  readonly certificate: string | null
}

export type HaproxyFrontendSettings = {
  readonly name: string
  readonly mode: HaproxyMode
  readonly sockets: readonly HaproxyListenSocket[]
  readonly redirect: boolean
  readonly backend: string | null
  /** Sorted by host. */
  readonly routes: readonly { readonly host: string; readonly backend: string }[]
}

export type HaproxyBackendSettings = {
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

const defaultTimeouts: HaproxyTimeouts = {
  connect: '5s',
  client: '30s',
  server: '30s',
  request: '10s',
  tunnel: '1h',
  reload: '12h',
}

/** The settings are identical on all HAProxy hosts, except for each host's own addresses. */
export function haproxySettingsByHost(lab: Lab): PerHost<HaproxySettings> {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return {}
  return Object.fromEntries(
    haproxyHosts(lab, service).map((host, rank) => [host.name, instanceSettings(lab, service, host, rank)]),
  )
}

/** Returns the hosts that run HAProxy, in update order. */
export function haproxyHosts(lab: Lab, service: HaproxyService): readonly Host[] {
  const orderedHosts = service.hosts.flatMap((name) => selectServiceHosts(lab, [name]))
  return orderedHosts.filter((host, index) => orderedHosts.findIndex(({ name }) => name === host.name) === index)
}

function instanceSettings(lab: Lab, service: HaproxyService, host: Host, rank: number): HaproxySettings {
  const frontends = sortedEntries(frontendsWithChallengeListeners(lab, service)).map(([name, definition]) =>
    frontendSettings(lab, host, name, definition),
  )
  const metrics = service.metrics
  const listeners = [...Object.values(service.frontends).flatMap(({ listen }) => listen), ...(metrics ? [metrics] : [])]
  const networks = [...listeners, ...Object.values(service.backends)].map(({ network }) => network)
  return {
    kind: host.kind,
    rank,
    networks: unique(networks)
      .filter((network) => host.addresses[network] !== undefined)
      .toSorted(),
    timeouts: { ...defaultTimeouts, ...service.timeouts },
    frontends,
    backends: sortedEntries(service.backends).map(([name, definition]) => backendSettings(lab, name, definition)),
    metrics: metrics ? haproxyListenSockets(lab, host, { port: haproxyMetricsPort, ...metrics }) : [],
    ...acmeSettings(lab, service, frontends),
  }
}

function acmeSettings(
  lab: Lab,
  service: HaproxyService,
  frontends: readonly HaproxyFrontendSettings[],
): Pick<HaproxySettings, 'acme'> {
  const certificates = certificateNames(frontends).filter((name) => acmeCertificate(lab, name) !== null)
  const forNodes = listPveproxyHttpCertificates(lab).flatMap(
    (use) => acmeCertificate(lab, use.certificate)?.names ?? [],
  )
  const challengeNames = unique([...httpChallengeNames(lab, service), ...forNodes]).toSorted()
  const dnsNames = Object.fromEntries(certificates.map((name) => [name, acmeCertificate(lab, name)?.names ?? []]))
  return certificates.length + challengeNames.length === 0 ? {} : { acme: { certificates, dnsNames, challengeNames } }
}

/** Returns the certificates that the frontends use, sorted. */
export function certificateNames(frontends: readonly HaproxyFrontendSettings[]): readonly string[] {
  const names = frontends.flatMap(({ sockets }) => sockets.flatMap(({ certificate }) => certificate ?? []))
  return unique(names).toSorted()
}

function frontendSettings(
  lab: Lab,
  host: Host,
  name: string,
  definition: HaproxyFrontendDefinition,
): HaproxyFrontendSettings {
  return {
    name,
    mode: definition.mode ?? 'http',
    sockets: definition.listen.flatMap((listen) => haproxyListenSockets(lab, host, listen)),
    redirect: definition.redirect === 'https',
    backend: definition.backend ?? null,
    routes: sortedEntries(definition.routes ?? {}).map(([route, to]) => ({ host: route, backend: to })),
  }
}

function backendSettings(lab: Lab, name: string, definition: HaproxyBackendDefinition): HaproxyBackendSettings {
  const { check } = definition
  return {
    name,
    mode: definition.mode ?? 'http',
    balance: definition.balance ?? 'roundrobin',
    check: check === undefined ? null : { path: check.path, status: check.status ?? 200, host: check.host ?? name },
    needed: definition.needed ?? false,
    ...backendTlsSettings(lab, definition),
    servers: sortedEntries(definition.servers).flatMap(([server, entry]) => {
      const ip = haproxyBackendServerIp(lab, definition, server, entry)
      if (ip === null) return []
      const target = formatSocketAddress({ ip, port: entry.port ?? definition.port })
      return [{ name: server, target, weight: entry.weight ?? null, backup: entry.backup ?? false }]
    }),
  }
}

function backendTlsSettings(lab: Lab, { tls }: HaproxyBackendDefinition): Pick<HaproxyBackendSettings, 'tls'> {
  if (tls === undefined) return {}
  const { verify = true, name = null, caFile } = tls
  return { tls: { verify, name, ca: verify && caFile !== undefined ? `${(lab.files[caFile] ?? '').trim()}\n` : null } }
}

/** Returns all sockets that a host binds for one "listen" entry. */
export function haproxyListenSockets(
  lab: Lab,
  host: Host,
  { network, address, port, certificate }: HaproxyListenDefinition,
): readonly HaproxyListenSocket[] {
  const ips = haproxyListenIps(lab, host, { network, address })
  return ips.map((ip) => ({ network, ip, port, certificate: certificate ?? null }))
}

/**
 * Returns the server's explicit address, otherwise the first address of the host with that name, or null if there is
 * neither.
 */
export function haproxyBackendServerIp(
  lab: Lab,
  { network }: HaproxyBackendDefinition,
  name: string,
  { address }: HaproxyServerDefinition,
): string | null {
  return address ?? lab.hosts[name]?.addresses[network]?.addresses[0]?.ip ?? null
}

/** For example "10.0.1.21:8080" or "[fd00:1::21]:8080". */
export function formatSocketAddress({ ip, port }: Pick<HaproxyListenSocket, 'ip' | 'port'>): string {
  return ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`
}

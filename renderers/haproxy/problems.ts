import { serviceDefinition, serviceLabPath, runsProxmox, hostLabPath, type Finding, type Lab } from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { unknownHostErrors, unknownNetworkError, unknownHostError } from '../shared/unknown-name.ts'
import { selectHostsInOrder } from '../shared/service-members.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { validateCaFile, acmeCertificate, coveringWildcard } from '../shared/certificates.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import {
  allListenEntries,
  haproxyListenSockets,
  formatSocketAddress,
  backendServerTarget,
  type FrontendDefinition,
  type BackendDefinition,
} from './settings.ts'
import type { HaproxyService } from './schema.ts'
import { checkListeners } from './listen-problems.ts'

/**
 * Finds errors that `haproxy -c` reports only on the host or not at all, such as a route to a missing backend, two
 * frontends that split the traffic of one port, or a port used by another daemon.
 */
export function validateHaproxyService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return []
  const frontends = Object.entries(service.frontends)
  const backends = Object.entries(service.backends)
  const ownSockets = selectHostsInOrder(lab, service.hosts)
    .flatMap((host) => allListenEntries(service).flatMap((listen) => haproxyListenSockets(lab, host, listen)))
    .map(formatSocketAddress)
  return collectFindings(serviceLabPath('haproxy'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts, report.at('hosts').location))
    checkListeners(report, lab, service)
    for (const [name, frontend] of frontends) checkFrontend(report.at('frontends', name), service, name, frontend)
    for (const [name, backend] of backends) {
      checkVerification(report.at('backends', name, 'tls'), lab, name, backend)
      checkHttpsPorts(report.at('backends', name), lab, backend)
    }
    for (const [name, frontend] of frontends)
      checkRouteNames(report.at('frontends', name, 'routes'), lab, name, frontend)
    checkRedirects(report.at('frontends'), service)
    checkUnusedBackends(report.at('backends'), service)
    for (const [name, backend] of backends) checkServers(report.at('backends', name), lab, backend, ownSockets)
  })
}

function checkFrontend(report: Reporter, service: HaproxyService, name: string, frontend: FrontendDefinition): void {
  const { mode = 'http', listen, redirect, backend } = frontend
  const routes = Object.entries(frontend.routes ?? {})
  const redirectsAll = redirect !== undefined && listen.every(({ certificate }) => certificate === undefined)
  if (!redirectsAll && backend === undefined && routes.length === 0) {
    const message = `the frontend "${name}" has no backend, so every client gets an error`
    report.error('leads-nowhere', message, 'add "backend:" or "routes:"')
  }
  for (const key of ['redirect', 'routes'] as const) {
    if (mode !== 'tcp' || frontend[key] === undefined) continue
    const message = `"${key}" has no effect, because "${name}" uses tcp mode, in which HAProxy does not parse requests`
    report.at(key).keyError('needs-http', message, `remove "${key}:", or remove "mode: tcp" here and in its backends`)
  }
  if (backend !== undefined) checkBackendReference(report.at('backend'), service, backend, mode)
  for (const [host, target] of routes) checkBackendReference(report.at('routes', host), service, target, mode)
}

function checkBackendReference(report: Reporter, { backends }: HaproxyService, name: string, mode: string): void {
  const backendMode = backends[name]?.mode ?? 'http'
  if (backends[name] === undefined) {
    const help = formatDidYouMean(name, Object.keys(backends), 'backend')
    report.error('unknown-backend', `there is no backend "${name}"`, help)
  } else if (backendMode !== mode) {
    const message = `the frontend uses ${mode} mode, but the backend "${name}" uses ${backendMode} mode`
    report.error('modes-differ', message, 'give both the same "mode:" (the default is http)')
  }
}

function checkVerification(report: Reporter, lab: Lab, name: string, { tls }: BackendDefinition): void {
  if (tls === undefined) return
  if (tls.verify === false || (tls.name ?? tls.caFile) !== undefined)
    return report.add(validateCaFile(lab, tls.caFile, report.at('caFile').location))
  const message = `"${name}" would accept a publicly trusted certificate for any name`
  const help = `add "name:" with the name in the servers' certificates, or "caFile:" with your own authority`
  report.keyError('backend-tls-without-name', message, help)
}

/** HTTPS and Proxmox Backup Server. */
const httpsPorts = [443, 8007]
const pveproxyPort = 8006

function checkHttpsPorts(report: Reporter, lab: Lab, backend: BackendDefinition): void {
  if (backend.tls !== undefined || backend.mode === 'tcp') return
  for (const [server, { port = backend.port, address }] of Object.entries(backend.servers)) {
    const isPveproxy = port === pveproxyPort && (address !== undefined || runsProxmox(lab.hosts[server]))
    if (!httpsPorts.includes(port) && !isPveproxy) continue
    const message = `HAProxy sends plain HTTP to port ${port} of ${server}, which is normally an HTTPS port`
    const help =
      'add "tls:" with the "name" or "caFile" of the certificate, or skip verification with  tls: { verify: false }'
    return report.keyWarning('backend-needs-tls', message, help)
  }
}

/** The names in a certificate that is a secret are unknown. */
function checkRouteNames(report: Reporter, lab: Lab, name: string, frontend: FrontendDefinition): void {
  const used = frontend.listen.flatMap(({ certificate }) => certificate ?? [])
  const certificates = used.map((certificate) => acmeCertificate(lab, certificate))
  const servesPlainHttp = frontend.redirect === undefined && used.length < frontend.listen.length
  if (used.length === 0 || servesPlainHttp || certificates.includes(null)) return
  const names = new Set(certificates.flatMap((certificate) => certificate?.names ?? []))
  for (const host of Object.keys(frontend.routes ?? {})) {
    if (names.has(host) || names.has(coveringWildcard(host))) continue
    const message = `no certificate of "${name}" is valid for ${host}, so clients would reject the connection`
    const help = `add ${host} to the "names" of "${used[0]}" in services/acme.yaml, or remove the route`
    report.at(host).keyWarning('route-without-certificate', message, help)
  }
}

/** A frontend in tcp mode may pass TLS through to its servers. */
function checkRedirects(report: Reporter, service: HaproxyService): void {
  if (Object.values(service.frontends).some(({ mode }) => mode === 'tcp')) return
  if (allListenEntries(service).some(({ certificate }) => certificate !== undefined)) return
  for (const [name, { redirect }] of Object.entries(service.frontends)) {
    if (redirect === undefined) continue
    const message = `"${name}" redirects every request to HTTPS, but no frontend has a certificate`
    const help = 'add a "listen" entry with port 443 and a "certificate", or replace "redirect" with a "backend"'
    report.at(name, 'redirect').warning('redirect-without-https', message, help)
  }
}

function checkUnusedBackends(report: Reporter, { frontends, backends }: HaproxyService): void {
  const used = new Set(Object.values(frontends).flatMap((each) => [each.backend, ...Object.values(each.routes ?? {})]))
  for (const name of Object.keys(backends)) {
    if (used.has(name)) continue
    const message = `no frontend uses the backend "${name}"`
    const help = 'use it in a frontend, or remove it'
    report.at(name).keyWarning('backend-unused', message, help)
  }
}

/** Finds backend servers that have no usable address, point back at HAProxy itself, or are listed twice. */
function checkServers(report: Reporter, lab: Lab, backend: BackendDefinition, ownSockets: readonly string[]): void {
  if (lab.networks[backend.network] === undefined)
    return report.add([unknownNetworkError(lab, backend.network, report.at('network').location)])
  const servers = Object.keys(backend.servers)
  const targets = servers.map((server) => backendServerTarget(lab, backend, server) ?? '')
  for (const [index, server] of servers.entries()) {
    const at = report.at('servers', server)
    const target = targets[index]!
    const first = servers[targets.indexOf(target)]
    const errors = collectFindings(at.location, (inner) => checkServerAddress(inner, lab, backend, server))
    if (errors.length > 0) {
      report.add(errors)
    } else if (ownSockets.includes(target)) {
      const message = `HAProxy itself listens on ${target}, so requests would loop`
      at.keyError('server-is-haproxy', message, 'use the port of the backend server')
    } else if (first !== server) {
      const help = 'correct the address or port, or keep one entry and raise its weight'
      at.keyError('server-twice', `${target} is already listed as the server ${first}`, help)
    }
  }
}

function checkServerAddress(report: Reporter, lab: Lab, backend: BackendDefinition, server: string): void {
  const { address } = backend.servers[server]!
  const host = lab.hosts[server]
  if (address !== undefined && host !== undefined) {
    const message = `${server} is a host in the lab, so its address is already defined`
    report.at('address').keyError('server-is-a-host', message, 'remove "address:", or choose another name')
  } else if (address !== undefined) {
    const subnets = lab.networks[backend.network]?.subnets ?? []
    if (isIpAddress(address) && (subnets.length === 0 || findContainingSubnet(address, subnets) !== null)) return
    const message = `${address} is not an address in network "${backend.network}" (${subnets.join(', ')})`
    const help = "use the server's address in that network, or choose another network"
    report.at('address').error('server-outside-network', message, help)
  } else if (host === undefined) {
    const finding = unknownHostError(Object.keys(lab.hosts), server, report.location)
    report.add([{ ...finding, help: `${finding.help} (for a server outside the lab, add "address:" instead)` }])
  } else if (backendServerTarget(lab, backend, server) === null) {
    const message = `${server} is a backend server in "${backend.network}" but has no address in that network`
    const help = `give ${server} an address in "${backend.network}"`
    report
      .about(hostLabPath(host, 'addresses'))
      .missingAddress(server, backend.network)
      .keyError('server-without-address', message, help)
  }
}

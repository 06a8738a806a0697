/** Finds connections on which only one side uses TLS, or whose certificate cannot be verified. */
import { keyErrorFinding, runsProxmox, serviceLabPath, warningFinding, type Finding, type Lab } from '../renderer.ts'
import { acmeCertificate, coveringWildcard } from '../shared/certificates/acme-certificates.ts'
import { validateCaFile } from '../shared/certificates/ca-file-problems.ts'
import type { HaproxyBackendDefinition, HaproxyFrontendDefinition } from './definition.ts'
import type { HaproxyService } from './schema.ts'

export function validateHaproxyTls(lab: Lab, service: HaproxyService): readonly Finding[] {
  return [
    ...Object.entries(service.backends).flatMap(([name, backend]) => [
      ...checkVerification(lab, name, backend),
      ...checkHttpsPorts(lab, name, backend),
    ]),
    ...Object.entries(service.frontends).flatMap(([name, frontend]) => checkRouteNames(lab, name, frontend)),
    ...checkRedirects(service),
  ]
}

function checkVerification(lab: Lab, name: string, { tls }: HaproxyBackendDefinition): readonly Finding[] {
  if (tls === undefined) return []
  const at = (...keys: readonly string[]) => serviceLabPath('haproxy', 'backends', name, 'tls', ...keys)
  if (tls.verify === false || (tls.name ?? tls.caFile) !== undefined)
    return validateCaFile(lab, tls.caFile, at('caFile'))
  const message = `"${name}" would accept a publicly trusted certificate for any name`
  const help = `add "name:" with the name in the servers' certificates, or "caFile:" with your own authority`
  return [keyErrorFinding('backend-tls-without-name', at(), message, help)]
}

/** HTTPS and Proxmox Backup Server. */
const httpsPorts = [443, 8007]
const pveproxyPort = 8006

function checkHttpsPorts(lab: Lab, name: string, backend: HaproxyBackendDefinition): readonly Finding[] {
  if (backend.tls !== undefined || backend.mode === 'tcp') return []
  const found = Object.entries(backend.servers).find(
    ([server, { port = backend.port, address }]) =>
      httpsPorts.includes(port) || (port === pveproxyPort && (address !== undefined || runsProxmox(lab.hosts[server]))),
  )
  if (found === undefined) return []
  const [server, { port = backend.port }] = found
  const message = `HAProxy sends plain HTTP to port ${port} of ${server}, which is normally an HTTPS port`
  const help =
    'add "tls:" with the "name" or "caFile" of the certificate, or skip verification with  tls: { verify: false }'
  return [
    { ...warningFinding('backend-needs-tls', serviceLabPath('haproxy', 'backends', name), message, help), onKey: true },
  ]
}

/** The names in a certificate that is a secret are unknown. */
function checkRouteNames(
  lab: Lab,
  name: string,
  { listen, redirect, routes = {} }: HaproxyFrontendDefinition,
): readonly Finding[] {
  const used = listen.flatMap(({ certificate }) => certificate ?? [])
  const certificates = used.map((certificate) => acmeCertificate(lab, certificate))
  const servesPlainHttp = redirect === undefined && used.length < listen.length
  if (used.length === 0 || servesPlainHttp || certificates.includes(null)) return []
  const names = new Set(certificates.flatMap((certificate) => certificate?.names ?? []))
  return Object.keys(routes)
    .filter((host) => !names.has(host) && !names.has(coveringWildcard(host)))
    .map((host) => {
      const at = serviceLabPath('haproxy', 'frontends', name, 'routes', host)
      const message = `no certificate of "${name}" is valid for ${host}, so clients would reject the connection`
      const help = `add ${host} to the "names" of "${used[0]}" in services/acme.yaml, or remove the route`
      return { ...warningFinding('route-without-certificate', at, message, help), onKey: true }
    })
}

/** A frontend in tcp mode may pass TLS through to its servers. */
function checkRedirects({ frontends }: HaproxyService): readonly Finding[] {
  const all = Object.entries(frontends)
  if (all.some(([, { mode, listen }]) => mode === 'tcp' || listen.some(({ certificate }) => certificate !== undefined)))
    return []
  return all
    .filter(([, { redirect }]) => redirect !== undefined)
    .map(([name]) => {
      const message = `"${name}" redirects every request to HTTPS, but no frontend has a certificate`
      const help = 'add a "listen" entry with port 443 and a "certificate", or replace "redirect" with a "backend"'
      return warningFinding(
        'redirect-without-https',
        serviceLabPath('haproxy', 'frontends', name, 'redirect'),
        message,
        help,
      )
    })
}

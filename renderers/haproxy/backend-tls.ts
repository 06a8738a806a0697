/** TLS between HAProxy and the servers of a backend. */
import type { HaproxyBackendSettings } from './settings.ts'

const systemRootsPath = '/etc/ssl/certs/ca-certificates.crt'

export function backendCaPath(backend: string): string {
  return `/etc/haproxy/${backend}.ca.crt`
}

export function usesSystemRoots({ tls }: HaproxyBackendSettings): boolean {
  return tls?.verify === true && tls.ca === null
}

/** Returns the options for each "server" line. Health checks inherit "ssl", but not "sni". */
export function formatServerTlsOptions({ name, tls }: HaproxyBackendSettings): string | null {
  if (tls === undefined) return null
  const sni = tls.name === null ? '' : ` sni str(${tls.name}) check-sni ${tls.name}`
  if (!tls.verify) return `ssl verify none${sni}`
  const host = tls.name === null ? '' : ` verifyhost ${tls.name}`
  return `ssl verify required ca-file ${tls.ca === null ? systemRootsPath : backendCaPath(name)}${host}${sni}`
}

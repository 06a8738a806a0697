/** Which hosts need which ACME certificates, and for which services. */
import type { Lab } from '../model/lab.ts'
import { acmeCertificate } from './acme-certificates.ts'
import { haproxyTlsListeners } from './haproxy-listeners.ts'
import { listPveproxyCertificates, pveproxyInstallScript } from './pveproxy-uses.ts'

export interface CertificateUse {
  readonly host: string
  /** A name under "certificates" in services/acme.yaml. */
  readonly certificate: string
  readonly service: string
  /**
   * The command that makes the service use the files in `acmeStateFolder`. It runs after every issuance, and again
   * until it has succeeded.
   */
  readonly install: readonly string[]
}

/** Lists each combination of host, certificate and service once. The lab may still have errors. */
export function acmeCertificateUses(lab: Lab): readonly CertificateUse[] {
  if (!Object.hasOwn(lab.services, 'acme')) return []
  return [...haproxyCertificateUses(lab), ...pveproxyCertificateUses(lab)].filter(
    ({ certificate }) => acmeCertificate(lab, certificate) !== null,
  )
}

function pveproxyCertificateUses(lab: Lab): readonly CertificateUse[] {
  return listPveproxyCertificates(lab).map((use) => ({
    ...use,
    service: 'proxmox',
    install: ['sh', pveproxyInstallScript],
  }))
}

/** HAProxy reads server.pem itself. A stopped HAProxy stays stopped. */
function haproxyCertificateUses(lab: Lab): Iterable<CertificateUse> {
  const install = ['systemctl', 'try-reload-or-restart', 'haproxy.service']
  const uses = haproxyTlsListeners(lab).map(
    ({ host, certificate }) => [`${host} ${certificate}`, { host, certificate, service: 'haproxy', install }] as const,
  )
  return new Map(uses).values()
}

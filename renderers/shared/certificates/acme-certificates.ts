/** What services need to know about the certificates in services/acme.yaml. */
import { serviceDefinition, type Lab } from '../model/lab.ts'
import type { SecretPlaceholder } from '../model/managed-file.ts'

export interface AcmeCertificate {
  readonly names: readonly string[]
  /** The DNS provider. Absent for the HTTP challenge. */
  readonly dns?: string
}

type AcmeDefinition = {
  readonly certificates: Readonly<Record<string, AcmeCertificate>>
  readonly caFile?: string
  readonly dns?: Readonly<Record<string, { readonly script?: { readonly file: string } }>>
}

/** Returns null if services/acme.yaml has no such certificate. */
export function acmeCertificate(lab: Lab, name: string): AcmeCertificate | null {
  const certificates = serviceDefinition<AcmeDefinition>(lab, 'acme')?.certificates ?? {}
  return Object.hasOwn(certificates, name) ? (certificates[name] ?? null) : null
}

/** Returns the paths in lab/files/ that services/acme.yaml names. */
export function acmeSourceFiles(lab: Lab): readonly string[] {
  const { caFile, dns = {} } = serviceDefinition<AcmeDefinition>(lab, 'acme') ?? {}
  return [caFile, ...Object.values(dns).map(({ script }) => script?.file)].flatMap((path) => path ?? [])
}

/**
 * The folder in which a host keeps a certificate. No file in it is managed, so a renewal is not drift, and the
 * certificate survives a rollback.
 * - fullchain.pem and privkey.pem: absent until the first issuance
 * - server.pem: both in one file, or a self-signed placeholder
 * - error: why the last order failed
 */
export function acmeStateFolder(name: string): string {
  return `/var/lib/quorate/acme/${name}`
}

/** The key of the one account that all hosts share. */
export function acmeAccountKey(half: 'private' | 'thumbprint'): SecretPlaceholder {
  return { secret: 'acme.account', kind: 'rsa-key-pair', half, format: 'acme-account-key' }
}

/** A wildcard matches exactly one label, so only one wildcard can cover a name. */
export function coveringWildcard(dnsName: string): string {
  return dnsName.replace(/^[^.]+/, '*')
}

/** The lab's certificates, for the services that order, serve or watch them: what they are, and which host uses which. */
import { errorFinding, type Finding, type LabPath } from '../renderer.ts'
import {
  serviceDefinition,
  selectServiceHosts,
  virtualIps,
  listNodes,
  runsProxmox,
  type Lab,
  type Host,
} from './model/lab.ts'
import type { SecretPlaceholder } from './model/managed-file.ts'
import { listIpsInNetwork } from './network/attachments.ts'
import { sortedEntries } from './collections.ts'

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

/** The certificate that all of the lab's LDAP servers present. The "public" half, without the key, is for their clients. */
export function slapdCertificate(half: 'whole' | 'public'): SecretPlaceholder {
  return { secret: 'slapd.certificate', kind: 'certificate-and-key', half }
}

/** A wildcard matches exactly one label, so only one wildcard can cover a name. */
export function coveringWildcard(dnsName: string): string {
  return dnsName.replace(/^[^.]+/, '*')
}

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
  const uses = new Map<string, CertificateUse>()
  const add = (use: CertificateUse) => uses.set(`${use.host} ${use.certificate} ${use.service}`, use)
  // HAProxy reads server.pem itself. A stopped HAProxy stays stopped.
  for (const { host, certificate } of haproxyTlsListeners(lab))
    add({ host, certificate, service: 'haproxy', install: ['systemctl', 'try-reload-or-restart', 'haproxy.service'] })
  for (const { host, certificate } of listPveproxyCertificates(lab))
    add({ host, certificate, service: 'proxmox', install: ['sh', pveproxyInstallScript] })
  return [...uses.values()].filter(({ certificate }) => acmeCertificate(lab, certificate) !== null)
}

export interface TlsListener {
  readonly host: string
  /** An ACME certificate, or else the secret haproxy.certificates.NAME. */
  readonly certificate: string
  /** May be a virtual IP that another host currently has. */
  readonly ip: string
  readonly port: number
}

type ListenAddress = { readonly network: string; readonly address?: string | undefined }
type ListenEntry = ListenAddress & { readonly port: number; readonly certificate?: string }
type HaproxyListeners = {
  readonly hosts: readonly string[]
  readonly frontends: Readonly<Record<string, { readonly listen: readonly ListenEntry[] }>>
}

type HaproxyListener = Omit<TlsListener, 'certificate'> & { readonly certificate: string | undefined }

export function haproxyTlsListeners(lab: Lab): readonly TlsListener[] {
  return listHaproxyListeners(lab).filter((listener): listener is TlsListener => listener.certificate !== undefined)
}

/** The sockets of all frontends. */
export function listHaproxyListeners(lab: Lab): readonly HaproxyListener[] {
  const service = serviceDefinition<HaproxyListeners>(lab, 'haproxy')
  if (service === null) return []
  const entries = sortedEntries(service.frontends).flatMap(([, { listen }]) => listen)
  const listeners: HaproxyListener[] = []
  for (const host of selectServiceHosts(lab, service.hosts))
    for (const { certificate, port, ...address } of entries) {
      for (const ip of haproxyListenIps(lab, host, address)) listeners.push({ host: host.name, certificate, ip, port })
    }
  return listeners
}

/** Returns the addresses that a host binds for one "listen" entry. */
export function haproxyListenIps(lab: Lab, host: Host, { network, address = 'own' }: ListenAddress): readonly string[] {
  if (address !== 'own') return virtualIps(lab.networks[network], address)
  return listIpsInNetwork(host, network)
}

/** The certificate of a Proxmox VE node's web interface. */
export type PveproxyCertificate = { readonly host: string; readonly certificate: string }

type ProxmoxCertificates = { readonly certificate?: string | Readonly<Record<string, string>> }

export const pveproxyInstallScript = '/etc/quorate/pveproxy-certificate.sh'

/** Includes names that services/acme.yaml does not have. */
export function listPveproxyCertificates(lab: Lab): readonly PveproxyCertificate[] {
  const chosen = serviceDefinition<ProxmoxCertificates>(lab, 'proxmox')?.certificate
  if (chosen === undefined) return []
  const nodes = listNodes(lab).filter(runsProxmox)
  if (typeof chosen === 'string') return nodes.map(({ name }) => ({ host: name, certificate: chosen }))
  const listed = nodes.filter(({ name }) => Object.hasOwn(chosen, name))
  return listed.map(({ name }) => ({ host: name, certificate: chosen[name]! }))
}

/** Returns those that are ordered by the HTTP challenge. */
export function listPveproxyHttpCertificates(lab: Lab): readonly PveproxyCertificate[] {
  return listPveproxyCertificates(lab).filter(({ certificate }) => {
    const definition = acmeCertificate(lab, certificate)
    return definition !== null && definition.dns === undefined
  })
}

/** Checks that a file in lab/files/ has certificates and no private key. */
export function validateCaFile({ files }: Lab, caFile: string | undefined, at: LabPath): readonly Finding[] {
  if (caFile === undefined) return []
  const help = `save the authority's root certificate, and nothing else, in PEM format as lab/files/${caFile}`
  if (!Object.hasOwn(files, caFile))
    return [errorFinding('source-missing', at, `there is no lab/files/${caFile}`, help)]
  const text = files[caFile] ?? ''
  if (text.includes('PRIVATE KEY-----'))
    return [errorFinding('ca-file-invalid', at, `lab/files/${caFile} contains a private key`, help)]
  if (!text.includes('-----BEGIN CERTIFICATE-----'))
    return [errorFinding('ca-file-invalid', at, `lab/files/${caFile} contains no certificate in PEM format`, help)]
  return []
}

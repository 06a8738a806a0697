/** Decides which certificates each host orders, and when it renews them. */
import { createHash } from 'node:crypto'
import { serviceDefinition, type Lab, type PerHost } from '../renderer.ts'
import { acmeCertificateUses, listPveproxyHttpCertificates, type CertificateUse } from '../shared/certificates.ts'
import { unique, filterValues, mapValues } from '../shared/collections.ts'
import { directoryUrl, maxFailedValidationsPerHour } from './authority.ts'
import { dnsHookSettings, type DnsHookSettings } from './dns/index.ts'
import type { AcmeService } from './schema.ts'

export type AcmeSettings = {
  readonly email: string
  readonly directory: string
  /** The roots of a private authority in PEM, or null to trust the system's roots. */
  readonly roots: string | null
  /** The minute of each hour at which the host checks its certificates. */
  readonly minute: number
  /** The host renews a certificate when this percentage of its lifetime is left. */
  readonly renewAtPercent: number
  /** Sorted by name. */
  readonly certificates: readonly AcmeCertificateSettings[]
  /** Only the providers of this host's certificates. */
  readonly providers: Readonly<Record<string, DnsHookSettings>>
}

export type AcmeCertificateSettings = {
  readonly name: string
  /** Sorted. */
  readonly names: readonly string[]
  /** Null for the HTTP challenge. */
  readonly provider: string | null
  readonly install: readonly (readonly string[])[]
  /** This host's share of the failed validations that the authority allows. */
  readonly failuresPerHour: number
  /** The addresses at which the client answers the HTTP challenge itself, unless HAProxy has the port. */
  readonly httpAddresses?: readonly string[]
}

/** The first and the last host renew this far apart, which is five days for a certificate of 90 days. */
const renewalPercents = { first: 36, last: 30 }

/** Only hosts that use a certificate get settings, and with them the keys. */
export function acmeSettingsByHost(lab: Lab): PerHost<AcmeSettings> {
  const service = serviceDefinition<AcmeService>(lab, 'acme')
  if (service === null) return {}
  const uses = acmeCertificateUses(lab)
  const hosts = orderingHosts(uses, Object.keys(service.certificates))
  const roots = service.caFile === undefined ? null : `${(lab.files[service.caFile] ?? '').trim()}\n`
  const common = { email: service.email, directory: directoryUrl(service), roots }
  const byHost: Record<string, AcmeSettings> = {}
  for (const [rank, host] of hosts.entries()) {
    const certificates = unique(uses.filter((use) => use.host === host).map(({ certificate }) => certificate))
      .toSorted()
      .map((name) => ({ ...certificateSettings(service, uses, host, name), ...responderSettings(lab, host, name) }))
    const used = filterValues(service.dns ?? {}, (_, name) => certificates.some(({ provider }) => provider === name))
    const providers = mapValues(used, (provider) => dnsHookSettings(lab, provider))
    byHost[host] = { ...common, ...renewalSchedule(lab, rank, hosts.length), certificates, providers }
  }
  return byHost
}

/** Returns the hosts that use any of these certificates, sorted. */
export function orderingHosts(uses: readonly CertificateUse[], certificates: readonly string[]): readonly string[] {
  const hosts = uses.filter(({ certificate }) => certificates.includes(certificate)).map(({ host }) => host)
  return unique(hosts).toSorted()
}

/** Spreads the hosts evenly. The offset keeps different labs from contacting the authority in the same minute. */
function renewalSchedule(lab: Lab, rank: number, hosts: number): Pick<AcmeSettings, 'minute' | 'renewAtPercent'> {
  const offset = createHash('sha256').update(lab.name).digest().readUInt16BE()
  const { first, last } = renewalPercents
  const percent = first - ((first - last) * rank) / Math.max(1, hosts - 1)
  return { minute: (offset + Math.floor((60 * rank) / hosts)) % 60, renewAtPercent: Math.round(100 * percent) / 100 }
}

function certificateSettings(
  { certificates }: AcmeService,
  uses: readonly CertificateUse[],
  host: string,
  name: string,
): AcmeCertificateSettings {
  const { names = [], dns = null } = certificates[name] ?? {}
  const validated = names.map(validatedName)
  const overlapping = Object.keys(certificates).filter((other) =>
    certificates[other]?.names.some((otherName) => validated.includes(validatedName(otherName))),
  )
  const share = Math.floor((maxFailedValidationsPerHour - 1) / orderingHosts(uses, overlapping).length)
  const install = uses.filter((use) => use.host === host && use.certificate === name).map((use) => use.install)
  return { name, names: names.toSorted(), provider: dns, install, failuresPerHour: Math.max(1, share) }
}

function responderSettings(lab: Lab, host: string, name: string): Pick<AcmeCertificateSettings, 'httpAddresses'> {
  if (!listPveproxyHttpCertificates(lab).some((use) => use.host === host && use.certificate === name)) return {}
  const attachments = Object.values(lab.hosts[host]?.addresses ?? {})
  return { httpAddresses: attachments.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)) }
}

/** A wildcard is validated through the name below it. */
function validatedName(name: string): string {
  return name.replace(/^\*\./, '')
}

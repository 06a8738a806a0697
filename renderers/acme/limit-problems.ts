/** Counts the hosts' orders against the authority's weekly limits. */
import { serviceLabPath, warningFinding, type Finding } from '../renderer.ts'
import type { CertificateUse } from '../shared/certificates/certificate-uses.ts'
import {
  directoryUrl,
  formatNameSet,
  letsEncryptDirectory,
  maxCertificatesPerDomainAndWeek,
  maxEqualCertificatesPerWeek,
  stagingDirectory,
} from './authority.ts'
import type { AcmeService } from './schema.ts'
import { orderingHosts } from './settings.ts'

/** A host orders once for each set of names, however many certificates have that set. */
export function checkWeeklyLimit(service: AcmeService, uses: readonly CertificateUse[]): readonly Finding[] {
  const byNameSet = new Map<string, readonly string[]>()
  for (const [name, { names }] of Object.entries(service.certificates))
    byNameSet.set(formatNameSet(names), [...(byNameSet.get(formatNameSet(names)) ?? []), name])
  return [...byNameSet.values()].flatMap((certificates) => [
    ...checkHostCount(directoryUrl(service), certificates, orderingHosts(uses, certificates).length),
    ...certificates.slice(1).map((name) => duplicateWarning(name, certificates[0] ?? '')),
  ])
}

function checkHostCount(directory: string, certificates: readonly string[], hosts: number): readonly Finding[] {
  const limit = maxEqualCertificatesPerWeek
  const isLetsEncrypt = directory === letsEncryptDirectory
  // The limits of other authorities are unknown, and those of the staging service are far higher.
  if (directory === stagingDirectory || hosts < (isLetsEncrypt ? limit : limit + 1)) return []
  const quoted = certificates.map((name) => `"${name}"`).join(' or ')
  const consequence = hosts > limit ? 'but' : 'which leaves none for a reinstalled host, because'
  const message = `${hosts} hosts each order the certificate ${quoted}, ${consequence} Let's Encrypt issues only ${limit} certificates a week for the same names`
  const help = `use the certificate on at most ${limit - 1} hosts${isLetsEncrypt ? '' : ', unless your authority allows more'}`
  const at = serviceLabPath('acme', 'certificates', certificates[0] ?? '')
  const severity = isLetsEncrypt && hosts > limit ? 'error' : 'warning'
  return [{ rule: 'certificate-limit', severity, at, message, help, onKey: true }]
}

function duplicateWarning(name: string, first: string): Finding {
  const message = `"${name}" has the same names as "${first}", so both count against one limit of ${maxEqualCertificatesPerWeek} certificates a week`
  const at = serviceLabPath('acme', 'certificates', name, 'names')
  return warningFinding('certificate-duplicate', at, message, `use "${first}" everywhere, and remove "${name}"`)
}

export function checkDomainLimit(service: AcmeService, uses: readonly CertificateUse[]): readonly Finding[] {
  if (directoryUrl(service) !== letsEncryptDirectory) return []
  const ordersByDomain = new Map<string, Set<string>>()
  for (const { host, certificate } of uses) {
    const names = service.certificates[certificate]?.names ?? []
    const order = `${host} ${formatNameSet(names)}`
    for (const domain of names.map(guessRegisteredDomain))
      ordersByDomain.set(domain, (ordersByDomain.get(domain) ?? new Set<string>()).add(order))
  }
  return [...ordersByDomain].flatMap(([domain, { size }]) => {
    if (size <= maxCertificatesPerDomainAndWeek) return []
    const message = `the hosts order ${size} certificates under ${domain}, but Let's Encrypt issues only ${maxCertificatesPerDomainAndWeek} new ones a week for one domain`
    const help = 'list several names in one certificate, or use a wildcard'
    return [
      {
        ...warningFinding('certificate-domain-limit', serviceLabPath('acme', 'certificates'), message, help),
        onKey: true,
      },
    ]
  })
}

/** Approximates the Public Suffix List: two labels, or three below a suffix such as co.uk. */
function guessRegisteredDomain(name: string): string {
  const hasLongSuffix = /\.(?:(?:ac|com?|edu|gov|me|net?|org?)\.[a-z]{2}|duckdns\.org|dedyn\.io)$/.test(name)
  return name
    .split('.')
    .slice(hasLongSuffix ? -3 : -2)
    .join('.')
}

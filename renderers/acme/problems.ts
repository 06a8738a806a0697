/** Finds certificates that the authority would refuse, or that nothing would order. */
import { serviceDefinition, serviceLabPath, setDifference, type Finding, type Id, type Lab } from '../renderer.ts'
import { acmeCertificateUses, coveringWildcard, validateCaFile, type CertificateUse } from '../shared/certificates.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { isIpAddress } from '../shared/network/subnet.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { omitUndefined } from '../shared/collections.ts'
import {
  directoryUrl,
  letsEncryptDirectory,
  stagingDirectory,
  formatNameSet,
  maxCertificatesPerDomainAndWeek,
  maxEqualCertificatesPerWeek,
} from './authority.ts'
import type { AcmeService } from './schema.ts'
import { orderingHosts } from './settings.ts'
import type { DnsProvider } from './dns/index.ts'

export function validateAcmeService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<AcmeService>(lab, 'acme')
  if (service === null) return []
  const uses = acmeCertificateUses(lab)
  return collectFindings(serviceLabPath('acme'), (report) => {
    checkTermsAccepted(report.at('agreeToTerms'), service)
    report.add(validateCaFile(lab, service.caFile, report.at('caFile').location))
    for (const name of Object.keys(service.certificates))
      checkCertificate(report.at('certificates', name), service, uses, name)
    checkWeeklyLimit(report.at('certificates'), service, uses)
    checkDomainLimit(report.at('certificates'), service, uses)
    checkProvidersUsed(report.at('dns'), service)
    for (const [name, provider] of Object.entries(service.dns ?? {}))
      checkProvider(report.at('dns', name), lab, name, provider)
  })
}

export function findCertificatesThatAreSecrets(lab: Lab, secrets: readonly Id[]): readonly Finding[] {
  return collectFindings(serviceLabPath('acme', 'certificates'), (report) => {
    for (const name of Object.keys(serviceDefinition<AcmeService>(lab, 'acme')?.certificates ?? {})) {
      const secret = `haproxy.certificates.${name}`
      const message = `"${name}" is both an ACME certificate and the secret ${secret}`
      const help = 'give the ACME certificate another name, or remove the secret with "quorate secrets edit"'
      if (secrets.includes(secret)) report.at(name).keyError('certificate-ambiguous', message, help)
    }
  })
}

function checkTermsAccepted(report: Reporter, { agreeToTerms }: AcmeService): void {
  if (agreeToTerms) return
  const help = 'read the terms (for Let\'s Encrypt: https://letsencrypt.org/repository/), then set "agreeToTerms: true"'
  report.error('terms-not-accepted', 'the authority issues no certificate unless you accept its terms of service', help)
}

function checkCertificate(report: Reporter, service: AcmeService, uses: readonly CertificateUse[], name: string): void {
  const isUsed = uses.some(({ certificate }) => certificate === name)
  checkChallenge(report, service, name)
  if ([letsEncryptDirectory, stagingDirectory].includes(directoryUrl(service)))
    checkLetsEncryptNames(report.at('names'), name, service.certificates[name]!.names, isUsed)
  if (isUsed) return
  const message = `no host orders the certificate "${name}", because no service uses it`
  const help = `add "certificate: ${name}" to a listen entry in services/haproxy.yaml, or remove the certificate`
  report.keyWarning('certificate-unused', message, help)
}

function checkChallenge(report: Reporter, service: AcmeService, name: string): void {
  const { names, dns } = service.certificates[name]!
  const providers = Object.keys(service.dns ?? {})
  if (dns !== undefined && !providers.includes(dns)) {
    const help = formatDidYouMean(dns, providers, 'DNS provider')
    report.at('dns').error('unknown-dns-provider', `there is no DNS provider "${dns}" under "dns"`, help)
  }
  const wildcard = names.findIndex((candidate) => candidate.startsWith('*.'))
  if (dns !== undefined || wildcard === -1) return
  const message = `the wildcard ${names[wildcard]} can only be validated by the DNS challenge`
  const help = `define a provider under "dns", and add "dns: PROVIDER" to "${name}"`
  report.at('names', wildcard).error('wildcard-needs-dns', message, help)
}

/** Top-level domains that are not in the public DNS (RFC 6761, 6762 and 8375), or that are common in home networks. */
const privateSuffixPattern = /\.(?:home|home\.arpa|internal|invalid|lab|lan|local|localdomain|localhost|test)$/

function checkLetsEncryptNames(report: Reporter, name: string, names: readonly string[], isUsed: boolean): void {
  for (const [index, dnsName] of names.entries()) {
    if (!privateSuffixPattern.test(dnsName)) continue
    const message = `Let's Encrypt will refuse ${dnsName}, because it is not in the public DNS`
    const severity = isUsed ? 'acceptableError' : 'warning'
    report.at(index)[severity]('name-not-public', message, 'use a domain that you own, or set "directory:"')
  }
  // Let's Encrypt refuses the whole order (Boulder, ra.go wildcardOverlap). Other authorities may accept it.
  for (const [index, dnsName] of names.entries()) {
    const wildcard = coveringWildcard(dnsName)
    if (wildcard === dnsName || !names.includes(wildcard)) continue
    const message = `Let's Encrypt will refuse "${name}", because ${wildcard} already covers ${dnsName}`
    report.at(index)[isUsed ? 'error' : 'warning']('name-covered-by-wildcard', message, `remove ${dnsName}`)
  }
}

/** A host orders once for each set of names, however many certificates have that set. */
function checkWeeklyLimit(report: Reporter, service: AcmeService, uses: readonly CertificateUse[]): void {
  const { certificates } = service
  const byNameSet = Map.groupBy(Object.keys(certificates), (name) => formatNameSet(certificates[name]!.names))
  for (const equal of byNameSet.values()) {
    const [first = '', ...others] = equal
    checkHostCount(report.at(first), directoryUrl(service), equal, orderingHosts(uses, equal).length)
    for (const name of others) {
      const message = `"${name}" has the same names as "${first}", so both count against one limit of ${maxEqualCertificatesPerWeek} certificates a week`
      const help = `use "${first}" everywhere, and remove "${name}"`
      report.at(name, 'names').warning('certificate-duplicate', message, help)
    }
  }
}

function checkHostCount(report: Reporter, directory: string, certificates: readonly string[], hosts: number): void {
  const limit = maxEqualCertificatesPerWeek
  const isLetsEncrypt = directory === letsEncryptDirectory
  // The limits of other authorities are unknown, and those of the staging service are far higher.
  if (directory === stagingDirectory || hosts < (isLetsEncrypt ? limit : limit + 1)) return
  const quoted = certificates.map((name) => `"${name}"`).join(' or ')
  const consequence = hosts > limit ? 'but' : 'which leaves none for a reinstalled host, because'
  const message = `${hosts} hosts each order the certificate ${quoted}, ${consequence} Let's Encrypt issues only ${limit} certificates a week for the same names`
  const help = `use the certificate on at most ${limit - 1} hosts${isLetsEncrypt ? '' : ', unless your authority allows more'}`
  if (isLetsEncrypt && hosts > limit) report.keyError('certificate-limit', message, help)
  else report.keyWarning('certificate-limit', message, help)
}

function checkDomainLimit(report: Reporter, service: AcmeService, uses: readonly CertificateUse[]): void {
  if (directoryUrl(service) !== letsEncryptDirectory) return
  const ordersByDomain = new Map<string, Set<string>>()
  for (const { host, certificate } of uses) {
    const names = service.certificates[certificate]?.names ?? []
    const order = `${host} ${formatNameSet(names)}`
    for (const domain of names.map(guessRegisteredDomain))
      ordersByDomain.set(domain, (ordersByDomain.get(domain) ?? new Set<string>()).add(order))
  }
  for (const [domain, { size }] of ordersByDomain) {
    if (size <= maxCertificatesPerDomainAndWeek) continue
    const message = `the hosts order ${size} certificates under ${domain}, but Let's Encrypt issues only ${maxCertificatesPerDomainAndWeek} new ones a week for one domain`
    const help = 'list several names in one certificate, or use a wildcard'
    report.keyWarning('certificate-domain-limit', message, help)
  }
}

/** Approximates the Public Suffix List: two labels, or three below a suffix such as co.uk. */
function guessRegisteredDomain(name: string): string {
  const hasLongSuffix = /\.(?:(?:ac|com?|edu|gov|me|net?|org?)\.[a-z]{2}|duckdns\.org|dedyn\.io)$/.test(name)
  const labels = name.split('.')
  return labels.slice(hasLongSuffix ? -3 : -2).join('.')
}

function checkProvidersUsed(report: Reporter, { certificates, dns = {} }: AcmeService): void {
  const used = Object.values(certificates).flatMap((certificate) => certificate.dns ?? [])
  for (const name of setDifference(Object.keys(dns), used)) {
    const message = `no certificate uses the DNS provider "${name}"`
    const help = `add "dns: ${name}" to a certificate, or remove the provider`
    report.at(name).keyWarning('dns-provider-unused', message, help)
  }
}

function checkProvider(report: Reporter, lab: Lab, name: string, provider: DnsProvider): void {
  const { cloudflare, rfc2136, script, nameServers = [] } = provider
  const types = Object.keys(omitUndefined({ cloudflare, rfc2136, script }))
  if (types.length !== 1) {
    const message = `the DNS provider "${name}" has ${types.length === 0 ? 'no type' : types.join(' and ')}`
    report.keyError('dns-provider-type', message, 'set exactly one of cloudflare, rfc2136 and script')
  }
  for (const [index, address] of nameServers.entries()) checkAddress(report.at('nameServers', index), address)
  const isNumeric = rfc2136 !== undefined && /^[\d.]+$|:/.test(rfc2136.server)
  if (isNumeric) checkAddress(report.at('rfc2136', 'server'), rfc2136.server)
  const api = cloudflare?.api
  if (api !== undefined && !/^https:|^http:\/\/(?:127(?:\.\d+){3}|\[::1\])(?:[:/]|$)/.test(api)) {
    const message = `the API token would be sent to ${api} unencrypted`
    report.at('cloudflare', 'api').acceptableError('dns-api-unencrypted', message, 'use https://, or remove api')
  }
  if (script !== undefined) checkScript(report.at('script', 'file'), lab, script.file)
}

function checkAddress(report: Reporter, address: string): void {
  const help = 'write an address such as 192.0.2.53 or 2001:db8::53, without a port'
  if (!isIpAddress(address)) report.error('bad-address', `"${address}" is not an IP address`, help)
}

function checkScript(report: Reporter, { files }: Lab, file: string): void {
  if (!Object.hasOwn(files, file)) {
    const help = formatDidYouMean(file, Object.keys(files), 'file in lab/files/')
    report.error('source-missing', `there is no file lab/files/${file}`, help)
  } else if (!/^#! ?\/[^\r\n]+\n/.test(files[file] ?? '')) {
    const help = 'start it with a line such as "#!/bin/sh", and save it with Unix line endings'
    report.error('dns-script-interpreter', `lab/files/${file} cannot be run, because it has no valid #! line`, help)
  }
}

/** Finds certificates that the authority would refuse, or that nothing would order. */
import {
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Id,
  type Lab,
} from '../renderer.ts'
import { acmeCertificateUses, type CertificateUse } from '../shared/certificates/certificate-uses.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { directoryUrl, letsEncryptDirectory, stagingDirectory } from './authority.ts'
import { validateDnsProviders } from './dns/problems.ts'
import { checkDomainLimit, checkWeeklyLimit } from './limit-problems.ts'
import type { AcmeService } from './schema.ts'
import { coveringWildcard } from '../shared/certificates/acme-certificates.ts'
import { validateCaFile } from '../shared/certificates/ca-file-problems.ts'

export function validateAcmeService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<AcmeService>(lab, 'acme')
  if (service === null) return []
  const uses = acmeCertificateUses(lab)
  return [
    ...checkTermsAccepted(service),
    ...validateCaFile(lab, service.caFile, serviceLabPath('acme', 'caFile')),
    ...Object.keys(service.certificates).flatMap((name) => [
      ...checkChallenge(service, name),
      ...checkPublicNames(service, name),
      ...checkRedundantNames(service, uses, name),
      ...checkCertificateUsed(uses, name),
    ]),
    ...checkWeeklyLimit(service, uses),
    ...checkDomainLimit(service, uses),
    ...checkProvidersUsed(service),
    ...validateDnsProviders(lab, service),
  ]
}

export function findCertificatesThatAreSecrets(lab: Lab, secrets: readonly Id[]): readonly Finding[] {
  const names = Object.keys(serviceDefinition<AcmeService>(lab, 'acme')?.certificates ?? {})
  return names.flatMap((name) => {
    const secret = `haproxy.certificates.${name}`
    if (!secrets.includes(secret)) return []
    const message = `"${name}" is both an ACME certificate and the secret ${secret}`
    const help = 'give the ACME certificate another name, or remove the secret with "quorate secrets edit"'
    return [keyErrorFinding('certificate-ambiguous', serviceLabPath('acme', 'certificates', name), message, help)]
  })
}

function checkTermsAccepted({ agreeToTerms }: AcmeService): readonly Finding[] {
  if (agreeToTerms) return []
  const message = 'the authority issues no certificate unless you accept its terms of service'
  const help = 'read the terms (for Let\'s Encrypt: https://letsencrypt.org/repository/), then set "agreeToTerms: true"'
  return [errorFinding('terms-not-accepted', serviceLabPath('acme', 'agreeToTerms'), message, help)]
}

/** Let's Encrypt refuses the whole order (Boulder, ra.go wildcardOverlap). Other authorities may accept it. */
function checkRedundantNames(service: AcmeService, uses: readonly CertificateUse[], name: string): readonly Finding[] {
  if (![letsEncryptDirectory, stagingDirectory].includes(directoryUrl(service))) return []
  const names = service.certificates[name]?.names ?? []
  return names.flatMap((dnsName, index) => {
    const wildcard = coveringWildcard(dnsName)
    if (wildcard === dnsName || !names.includes(wildcard)) return []
    const at = serviceLabPath('acme', 'certificates', name, 'names', index)
    const message = `Let's Encrypt will refuse "${name}", because ${wildcard} already covers ${dnsName}`
    const report = uses.some(({ certificate }) => certificate === name) ? errorFinding : warningFinding
    return [report('name-covered-by-wildcard', at, message, `remove ${dnsName}`)]
  })
}

function checkChallenge(service: AcmeService, name: string): readonly Finding[] {
  const { names = [], dns } = service.certificates[name] ?? {}
  const at = (...path: readonly (string | number)[]) => serviceLabPath('acme', 'certificates', name, ...path)
  if (dns !== undefined) {
    const providers = Object.keys(service.dns ?? {})
    if (providers.includes(dns)) return []
    const help = formatDidYouMeanHelp(dns, providers, 'DNS provider')
    return [errorFinding('unknown-dns-provider', at('dns'), `there is no DNS provider "${dns}" under "dns"`, help)]
  }
  const help = `define a provider under "dns", and add "dns: PROVIDER" to "${name}"`
  const wildcard = names.findIndex((candidate) => candidate.startsWith('*.'))
  if (wildcard !== -1) {
    const message = `the wildcard ${names[wildcard]} can only be validated by the DNS challenge`
    return [errorFinding('wildcard-needs-dns', at('names', wildcard), message, help)]
  }
  return []
}

/** Top-level domains that are not in the public DNS (RFC 6761, 6762 and 8375), or that are common in home networks. */
const privateSuffixPattern = /\.(?:home|home\.arpa|internal|invalid|lab|lan|local|localdomain|localhost|test)$/

function checkPublicNames(service: AcmeService, name: string): readonly Finding[] {
  if (![letsEncryptDirectory, stagingDirectory].includes(directoryUrl(service))) return []
  return (service.certificates[name]?.names ?? []).flatMap((dnsName, index) => {
    if (!privateSuffixPattern.test(dnsName)) return []
    const at = serviceLabPath('acme', 'certificates', name, 'names', index)
    const message = `Let's Encrypt will refuse ${dnsName}, because it is not in the public DNS`
    return [warningFinding('name-not-public', at, message, 'use a domain that you own, or set "directory:"')]
  })
}

function checkCertificateUsed(uses: readonly CertificateUse[], name: string): readonly Finding[] {
  if (uses.some(({ certificate }) => certificate === name)) return []
  const message = `no host orders the certificate "${name}", because no service uses it`
  const help = `add "certificate: ${name}" to a listen entry in services/haproxy.yaml, or remove the certificate`
  const at = serviceLabPath('acme', 'certificates', name)
  return [{ ...warningFinding('certificate-unused', at, message, help), onKey: true }]
}

function checkProvidersUsed({ certificates, dns = {} }: AcmeService): readonly Finding[] {
  const used = new Set(Object.values(certificates).map((certificate) => certificate.dns))
  const unused = Object.keys(dns).filter((name) => !used.has(name))
  return unused.map((name) => {
    const message = `no certificate uses the DNS provider "${name}"`
    const help = `add "dns: ${name}" to a certificate, or remove the provider`
    return { ...warningFinding('dns-provider-unused', serviceLabPath('acme', 'dns', name), message, help), onKey: true }
  })
}

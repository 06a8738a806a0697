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
import { checkWeeklyLimit } from './limit-problems.ts'
import type { AcmeService } from './schema.ts'

export function validateAcmeService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<AcmeService>(lab, 'acme')
  if (service === null) return []
  const uses = acmeCertificateUses(lab)
  return [
    ...checkTermsAccepted(service),
    ...checkCaFile(lab, service),
    ...Object.keys(service.certificates).flatMap((name) => [
      ...checkChallenge(service, name),
      ...checkPublicNames(service, name),
      ...checkCertificateUsed(uses, name),
    ]),
    ...checkWeeklyLimit(service, uses),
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

function checkCaFile({ files }: Lab, { caFile }: AcmeService): readonly Finding[] {
  if (caFile === undefined) return []
  const at = serviceLabPath('acme', 'caFile')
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

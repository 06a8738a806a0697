/** The commit that gives the wiki of the lab in this folder a certificate. */
import type { LabEdit } from '../../edited-lab.ts'
import { pebbleDirectoryUrl } from './pebble.ts'

export const acmeTwinLab = 'test/rehearsal/machines/acme/lab'

/** The address of the twin's simulated internet. */
export const authorityAddress = '198.18.255.1'

/** The lab has port 80 only at the virtual IP, so HAProxy adds it at the hosts' own addresses. */
export const withCertificate: readonly LabEdit[] = [
  [
    'services/acme.yaml',
    null,
    `email: admin@example.com
agreeToTerms: true
directory: ${pebbleDirectoryUrl(authorityAddress)}
certificates:
  wiki: { names: [wiki.example.com] }
`,
  ],
  [
    'services/haproxy.yaml',
    '    listen:\n',
    `    redirect: https
    listen:
      - { network: lan, address: web, port: 443, certificate: wiki }
      - { network: lan, port: 443, certificate: wiki }
`,
  ],
]

/** Follows `withCertificate`. */
export function trustAuthority(directoryRoot: string): readonly LabEdit[] {
  return [
    ['files/acme/root.pem', null, directoryRoot],
    ['services/acme.yaml', 'certificates:', 'caFile: acme/root.pem\ncertificates:'],
  ]
}

/** Follows `withCertificate`. */
export const withWildcard: readonly LabEdit[] = [
  [
    'services/acme.yaml',
    '  wiki: { names: [wiki.example.com] }',
    `  wiki: { names: ['*.example.com', example.com], dns: main }
dns:
  main: { cloudflare: { api: 'http://${authorityAddress}:8054/client/v4' }, nameServers: [${authorityAddress}] }`,
  ],
  [
    'lab.yaml',
    'platform:',
    'acceptWarnings: [{ rule: dns-api-unencrypted, subject: acme, reason: A test. }]\nplatform:',
  ],
]

/** Follows `withCertificate`. Makes both TLS listeners use another certificate. */
export function useCertificate(name: string): readonly LabEdit[] {
  const edit: LabEdit = ['services/haproxy.yaml', 'certificate: wiki', `certificate: ${name}`]
  return [edit, edit]
}

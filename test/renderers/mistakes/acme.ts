import { addNode } from '../small-lab-patches.ts'
import { certified } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { acme, acmeWith, frontend, haproxy, listen, names, proxy, repeat, tlsProxy, withSecret } from './patches.ts'

const zone = (keys: string) => acme(`dns: { zone: { ${keys} } }`)
const wiki = (keys: string) => acme(`certificates: { wiki: { ${keys} } }`)
const certificate = (name: string, keys: string) => acme(`certificates: { ${name}: { ${keys} } }`)
const https = [
  ...proxy,
  listen('port: 443, certificate: site'),
  acme('email: me@example.org, agreeToTerms: true, dns: { cf: { cloudflare: {} } }'),
  certificate('site', 'dns: cf, names: [a.example.org]'),
]
const certificates = (count: number, format: (index: number) => string) => [
  acmeWith(repeat(count, (index) => `c${index}: { dns: cf, names: [${format(index)}] }`)),
  frontend(`listen: [${repeat(count, (index) => `{ network: lan, port: ${4000 + index}, certificate: c${index} }`)}]`),
]

export const acmeMistakes: readonly Mistake[] = [
  ['error bad-address', [certified, zone('cloudflare: {}, nameServers: [192.0.2.300]')], /not an IP address/],
  ['error ca-file-invalid', [certified, acme('caFile: ca.pem'), 'files/ca.pem: "text\\n"'], /contains no certificate/],
  [
    'error certificate-ambiguous',
    [certified, acme('certificates: { old: { names: [old.example.com] } }'), withSecret('haproxy.certificates.old')],
    /both an ACME certificate and the secret/,
  ],
  [
    'warning certificate-domain-limit',
    [...proxy, ...certificates(17, (index) => `h${index}.example.org`)],
    'several names',
    [acmeWith('c16: null'), ...certificates(16, (index) => `h${index}.example.org, h16.example.org`)],
    certificates(17, (index) => `example${index}.co.uk`),
  ],
  [
    'warning certificate-duplicate',
    [certified, acme('certificates: { www: { names: [www.example.com, wiki.example.com] } }')],
    /same names as "wiki"/,
  ],
  [
    'warning certificate-duplicate',
    [
      ...https,
      certificate('twin', 'dns: cf, names: [a.example.org]'),
      haproxy(
        'frontends: { www: { listen: [{ network: lan, port: 443, certificate: site }, { network: lan, port: 444, certificate: twin }] } }',
      ),
    ],
    'everywhere, and remove',
    [acme('certificates: { twin: null }'), listen('port: 443, certificate: site')],
  ],
  [
    'warning certificate-limit',
    [...https, addNode(4), addNode(5)],
    'at most 4 hosts',
    haproxy('hosts: [n1, n2, n3, n4]'),
  ],
  [
    'warning certificate-unused',
    [certified, acme('certificates: { new: { names: [new.example.com] } }')],
    /no service uses it/,
  ],
  [
    'warning certificate-unused',
    [...https, listen('port: 80')],
    'certificate: site',
    listen('port: 443, certificate: site'),
  ],
  [
    'warning certificate-unused',
    [...https, certificate('old', 'dns: cf, names: [b.example.org]')],
    'remove the certificate',
    acme('certificates: { old: null }'),
  ],
  ['acceptable dns-api-unencrypted', [certified, zone('cloudflare: { api: http://api.example.com }')], /unencrypted/],
  [
    'acceptable dns-api-unencrypted',
    [...https, acme("dns: { cf: { cloudflare: { api: 'http://dns.example.org' } } }")],
    'remove api',
    acme('dns: { cf: { cloudflare: { api: null } } }'),
    acme("dns: { cf: { cloudflare: { api: 'https://dns.example.org' } } }"),
  ],
  ['error dns-provider-type', [certified, acme('dns: { zone: {} }')], /has no type/],
  ['warning dns-provider-unused', [certified, zone('cloudflare: {}')], /no certificate uses/],
  [
    'warning dns-provider-unused',
    [...https, acme('dns: { old: { cloudflare: {} } }')],
    'remove the provider',
    acme('dns: { old: null }'),
  ],
  [
    'error dns-script-interpreter',
    [certified, zone('script: { file: dns.sh }'), 'files/dns.sh: "#!/bin/sh\\r\\n"'],
    /no valid #! line/,
  ],
  [
    'error name-covered-by-wildcard',
    [...tlsProxy, names("'*.example.org', a.example.org")],
    'remove a.example.org',
    names("'*.example.org', example.org, b.a.example.org"),
  ],
  [
    'acceptable name-not-public',
    [certified, acme('certificates: { wiki: { names: [wiki.lan] } }, directory: null')],
    /will refuse wiki.lan/,
  ],
  [
    'acceptable name-not-public',
    [...https, certificate('site', 'names: [a.lan]')],
    '"directory:"',
    https,
    acme("directory: 'https://ca.lan/directory'"),
  ],
  ['error terms-not-accepted', [certified, acme('agreeToTerms: false')], /terms of service/],
  ['error unknown-dns-provider', [certified, wiki('dns: zone')], /no DNS provider "zone"/],
  ['error wildcard-needs-dns', [certified, wiki('names: ["*.example.com"]')], /only be validated by the DNS/],
]

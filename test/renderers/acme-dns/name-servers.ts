/**
 * A small DNS hierarchy, served by one real BIND with a view for each server. It runs in a network namespace that has
 * only loopback.
 */
import { randomBytes } from 'node:crypto'

export const tsigSecret = randomBytes(32).toString('base64')
export const cloudflareToken = randomBytes(30).toString('base64url')

export const dnsAddresses = {
  /** The lab's resolver. It has its own example.co.uk, as labs with split DNS do. */
  resolver: '127.0.0.53',
  /** uk and net, with their delegations. */
  registry: '127.0.1.1',
  /** Accepts updates for `providerZones`. */
  provider: '127.0.2.1',
  /** A second server of stale.net, which never gets an update. */
  stale: '127.0.2.2',
  /** Serves manual.net, which accepts no updates. */
  manual: '127.0.2.3',
  /** A name server of partial.net that is down. */
  down: '127.0.2.4',
} as const

const { resolver, registry, provider, stale, manual, down } = dnsAddresses

const providerZones: Readonly<Record<string, readonly string[]>> = {
  'example.co.uk': [
    '@ NS ns',
    `ns A ${provider}`,
    'lab NS ns',
    '*.apps CNAME elsewhere.manual.net.',
    '_acme-challenge.moved CNAME moved.lab',
    '_acme-challenge.loop CNAME _acme-challenge.loop',
  ],
  'lab.example.co.uk': ['@ NS ns.example.co.uk.'],
  'stale.net': ['@ NS ns1', '@ NS ns2', `ns1 A ${provider}`, `ns2 A ${stale}`],
  'partial.net': ['@ NS ns1', '@ NS ns2', `ns1 A ${provider}`, `ns2 A ${down}`],
}

const registryZones = {
  uk: ['@ NS ns.registry.net.', 'example.co NS ns.example.co', `ns.example.co A ${provider}`],
  net: [
    '@ NS ns.registry',
    `ns.registry A ${registry}`,
    `ns.cloudflare-double A ${provider}`,
    ...[
      ['stale', provider, stale],
      ['partial', provider, down],
      ['manual', manual],
    ].flatMap(([zone, ...addresses]) =>
      addresses.flatMap((address, index) => [
        `${zone} NS ns${index + 1}.${zone}`,
        `ns${index + 1}.${zone} A ${address}`,
      ]),
    ),
  ],
}

const views: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  [resolver]: { ...registryZones, 'example.co.uk': ['@ NS ns', `ns A ${resolver}`] },
  [registry]: registryZones,
  [provider]: providerZones,
  [stale]: { 'stale.net': providerZones['stale.net']! },
  [manual]: { 'manual.net': ['@ NS ns1', `ns1 A ${manual}`, '_acme-challenge.www CNAME manual.lab.example.co.uk.'] },
}

/** Returns named.conf, the zones and the key, by file name. `folder` is where they will be written. */
export function nameServerFiles(folder: string): Readonly<Record<string, string>> {
  const key = `key "acme" { algorithm hmac-sha256; secret "${tsigSecret}"; };\n`
  const options = `options {
  directory "${folder}"; pid-file none; session-keyfile none; recursion no; notify no; dnssec-validation no;
  listen-on { ${Object.keys(views).join('; ')}; }; listen-on-v6 { ::1; };
};
controls { };\n`
  const viewTexts = Object.entries(views).map(([address, zones]) => {
    const policy = address === provider ? 'update-policy { grant acme zonesub TXT; };' : ''
    const lines = Object.keys(zones).map(
      (zone) => `zone "${zone}" { type primary; file "${address}-${zone}"; ${policy} };`,
    )
    const destinations = address === provider ? `${address}; ::1` : address
    return `view "${address}" { match-destinations { ${destinations}; };\n${lines.join('\n')}\n};\n`
  })
  const zoneFiles = Object.entries(views).flatMap(([address, zones]) =>
    Object.entries(zones).map(([zone, records]) => {
      const text = ['$TTL 60', '@ SOA ns.invalid. admin.invalid. 1 60 60 600 1', ...records, ''].join('\n')
      return [`${address}-${zone}`, text] as const
    }),
  )
  return { 'named.conf': [options, key, ...viewTexts].join(''), 'acme.key': key, ...Object.fromEntries(zoneFiles) }
}

export const cloudflareApi = 'http://127.0.0.1:8053/client/v4'

export function cloudflareDoubleSettings(folder: string): object {
  return {
    address: '127.0.0.1',
    port: 8053,
    token: cloudflareToken,
    zones: ['example.co.uk', 'lab.example.co.uk'],
    nameServers: ['ns.cloudflare-double.net'],
    records: [
      { type: 'CNAME', name: '_acme-challenge.moved.example.co.uk', content: 'moved.lab.example.co.uk' },
      { type: 'CNAME', name: '_acme-challenge.loop.example.co.uk', content: '_acme-challenge.loop.example.co.uk' },
    ],
    primary: provider,
    keyFile: `${folder}/acme.key`,
    delaySeconds: 0.5,
  }
}

/** A user's script for the provider's server. Like many APIs, it publishes a record after it has returned. */
export const userScript = `#!/bin/sh
[ "$ACME_DNS_SECRET" = "$(cat "$ACME_DNS_SECRET_FILE")" ] || exit 9
update() {
  printf 'server ${provider}\\nkey hmac-sha256:acme %s\\nupdate %s\\nsend\\n' "$ACME_DNS_SECRET" "$1" | nsupdate -v
}
case $1 in
  add) { sleep 0.5; update "add $2 60 TXT $3"; } & ;;
  remove) update "delete $2 TXT $3" ;;
esac
`

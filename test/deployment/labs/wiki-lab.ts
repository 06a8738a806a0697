/**
 * A pull request that adds a wiki: a container, its web server, a DNS name, and an HAProxy frontend with a certificate.
 */

export interface WikiPlacement {
  readonly network: string
  /** The guest that runs HAProxy and dnsmasq, and its address. */
  readonly front: readonly [host: string, address: string]
  readonly node: string
  /** The address of the new guest. */
  readonly address: string
}

/** Returns the text to add to the lab, by file. services/custom.yaml may have other entries too. */
export function wikiFiles({ network, front: [front], node, address }: WikiPlacement): Readonly<Record<string, string>> {
  return {
    'guests/wiki.yaml': `type: lxc
vmid: 110
node: ${node}
memory: 1GiB
addresses: { ${network}: ${address} }
create: {}
`,
    'services/custom.yaml': `wiki:
  title: All that we know
  hosts: [wiki]
  layer: monitoring
  files: [/etc/nginx/conf.d/wiki.conf]
  packages: { nginx: /usr/sbin/nginx }
  onChange:
    - { unit: nginx.service, do: enable }
    - { unit: nginx.service, do: start }
    - { unit: nginx.service, do: reload }
`,
    'files/wiki/etc/nginx/conf.d/wiki.conf':
      'server {\n  listen 8080;\n  location / { return 200 "all that we know\\n"; }\n}\n',
    'services/haproxy.yaml': `hosts: [${front}]
frontends:
  web:
    listen: [{ network: ${network}, port: 443, certificate: wiki }]
    backend: wiki
backends:
  wiki:
    network: ${network}
    port: 8080
    check: { path: / }
    servers: { wiki: {} }
`,
  }
}

/** Returns a dnsmasq line that points the wiki's name to HAProxy. */
export function wikiDnsRecord({ front: [, address] }: WikiPlacement): string {
  return `host-record=docs.example.lab,${address}`
}

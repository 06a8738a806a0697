import { example, pair } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { dnsWith, dnsmasq, guest, labKeys, network } from './patches.ts'

const dns1 = (keys: string) => dnsmasq(`servers: { dns1: { ${keys} } }`)
const reservations = (keys: string) => dnsmasq(`reservations: { ${keys} }`)
const dns = dnsWith('10.9.0.9')

export const dnsmasqMistakes: readonly Mistake[] = [
  ['error address-outside-network', [example, reservations('vdi1: { address: 10.0.2.21 }')], /10\.0\.2\.21/],
  ['error address-taken', [example, reservations('vdi1: { address: 10.0.1.53 }')], /address of dns1/],
  ['error mac-is-multicast', [example, reservations('vdi1: { mac: 01:00:5e:00:00:01 }')], /multicast/],
  ['error mac-taken', [example, reservations('vdi2: { mac: BC:24:11:00:00:15, address: 10.0.1.22 }')], /vdi1/],
  [
    'error name-taken',
    [example, reservations('pve1: { mac: bc:24:11:00:00:16, address: 10.0.1.23 }')],
    /pve1 is already a host/,
  ],
  [
    'error not-an-address',
    [example, dnsmasq('upstream: [999.1.1.1, 203.0.113.53]')],
    /"999\.1\.1\.1" is not an IP address/,
  ],
  ['error option-of-the-lab', [example, dnsmasq('options: [domain=lab]')], /"domain=lab" sets an option/],
  [
    'error option-of-the-lab',
    [dns, dnsmasq('options: [interface=eno9]')],
    'remove the line',
    dnsmasq('options: null'),
    dnsmasq('additions: false'),
  ],
  ['error port-of-dnsmasq', [example, dnsmasq('additions: false, options: [port=5353]')], /"port=5353" .* port 53$/],
  ['warning public-domain', [example, labKeys('domain: example.com')], /www\.example\.com/],
  [
    'warning public-domain',
    [dns, labKeys('domain: example.org')],
    'domain: lab.example.org',
    labKeys('domain: lab.example.org'),
  ],
  [
    'error range-holds-static-address',
    [example, network('services', 'virtual: { ingress: [10.0.1.80] }'), dns1('ranges: [10.0.1.80-10.0.1.99]')],
    /10\.0\.1\.80, which is the virtual IP "ingress"/,
  ],
  ['error range-holds-static-address', [example, dns1('ranges: [10.0.1.50-10.0.1.99]')], /10\.0\.1\.53.*dns1/],
  ['error range-holds-static-address', [example, dns1('ranges: [10.0.1.1-10.0.1.9]')], /virtual router/],
  ['error range-outside-network', [example, dns1('ranges: [10.0.2.100-10.0.2.199]')], /is not a range/],
  ['error range-outside-network', [example, dns1('ranges: [10.0.1.199-10.0.1.100]')], /is not a range/],
  [
    'error ranges-overlap',
    [pair, dnsmasq('servers: { node-b: { ranges: [10.9.1.140-10.9.1.160, 10.9.1.190-10.9.1.199] } }')],
    /overlaps/,
  ],
  [
    'error reservation-without-mac',
    [example, guest('dns2', 'addresses: { services: { dhcp: true, address: 10.0.1.54 } }')],
    /cannot reserve \S+ for dns2/,
  ],
  [
    'warning server-on-another-interface',
    [pair, dnsmasq('servers: { node-a: { interface: eno9 } }')],
    /node-a in "guests" is on \S+, not on eno9/,
  ],
  [
    'warning server-on-another-interface',
    [dns, dnsmasq('servers: { n1: { interface: eno9 } }')],
    'to vmbr0',
    dnsmasq('servers: { n1: { interface: vmbr0 } }'),
    dnsmasq('servers: { n1: { interface: null } }'),
  ],
  [
    'error server-without-address',
    [example, guest('dns1', 'addresses: { services: null, public: 198.51.100.21/24 }')],
    /dns1 serves "services" but has no address/,
  ],
  ['error unknown-host', [example, dnsmasq('servers: { dns3: {}, dns1: null, dns2: null }')], /no host "dns3"/],
  ['error unknown-network', [example, dnsmasq('network: servces')], /no network "servces"/],
  [
    'warning upstream-is-self',
    [
      example,
      dnsmasq('upstream: null'),
      'services/resolver.yaml: { hosts: [guests], servers: [10.0.1.53, 10.0.1.54] }',
    ],
    'set "upstream"',
    dnsmasq('upstream: [203.0.113.53]'),
  ],
  ['acceptable upstream-is-self', [dnsWith('10.9.0.1')], 'DNS server', dnsWith('10.9.0.9'), dnsWith('10.9.0.1#5335')],
]

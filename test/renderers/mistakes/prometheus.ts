import { addSecondNetwork, patchService, patchWebGuest } from '../small-lab-patches.ts'
import { watched } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { cephCluster, node, slackUrl, target, webhook } from './patches.ts'

const prometheus = (keys: string) => patchService('prometheus', keys)
const targets = (keys: string) => prometheus(`targets: { ${keys} }`)
const receiver = (url: string) => prometheus(`alertmanager: { webhook: { url: '${url}' } }`)
const server = prometheus('network: lan, servers: [n1], exporters: [nodes]')
const alerts = receiver('https://alerts.example.org/lab')
const monitoring = [server, alerts]
const rule = (expr: string) => prometheus(`rules: { Mine: { expr: '${expr}', summary: Look } }`)

export const prometheusMistakes: readonly Mistake[] = [
  [
    'error alert-taken',
    [watched, prometheus('rules: { QuorumLost: { expr: x > 1, summary: x } }')],
    /"QuorumLost" is the name of a built-in alert/,
  ],
  [
    'warning alert-without-source',
    [watched, prometheus('rules: { Own: { expr: \'up{job="nas"} == 0\', summary: a }, ManyLogins: null }')],
    /the job "nas"/,
  ],
  [
    'warning alert-without-source',
    [...monitoring, rule('up{job="app"} == 0')],
    'add the job',
    rule('up{job="node"} == 0'),
    targets('app: { hosts: [web], port: 80 }'),
  ],
  [
    'warning alert-without-source',
    [...monitoring, rule('up{host="web"} == 0')],
    'add web to "exporters"',
    prometheus('exporters: [nodes, web]'),
  ],
  [
    'acceptable alert-without-source',
    [...monitoring, prometheus('exporters: [all], quorum: [all]')],
    'only nodes',
    prometheus('quorum: [nodes]'),
  ],
  [
    'acceptable alert-without-source',
    [...monitoring, 'nodes/n2.yaml: null', 'nodes/n3.yaml: null', prometheus('quorum: [nodes]')],
    'remove "quorum"',
    prometheus('quorum: null'),
  ],
  [
    'warning alert-without-source',
    [...monitoring, cephCluster, prometheus('exporters: [web]')],
    'add "notify"',
    target('slack: {}'),
  ],
  [
    'error bad-expression',
    [watched, prometheus('rules: { ManyLogins: { expr: up = 0 } }')],
    /"=" is not a comparison operator: up = 0/,
  ],
  ['error job-taken', [watched, targets('node: { hosts: [w1], port: 1 }')], /"node" is the name of a built-in job/],
  [
    'error monitor-without-address',
    [watched, node('w2', 'addresses: { guests: null }')],
    /w2 is monitored over the "guests" network but has no address/,
  ],
  [
    'error monitor-without-address',
    [...addSecondNetwork([1, 2]), ...monitoring, prometheus('network: back')],
    'or remove it from',
    addSecondNetwork(),
    prometheus('exporters: [n1, n2]'),
  ],
  [
    'error no-common-family',
    [watched, node('w2', 'addresses: { guests: 10.6.1.12 }')],
    /w2 has no IPv6 address in "guests" and eye has no IPv4 address/,
  ],
  ['warning nobody-is-told', [watched, prometheus('alertmanager: null')], /no Alertmanager/],
  ['warning nobody-is-told', [server], 'alertmanager:', monitoring],
  ...[
    '192.0.2.9',
    'http://192.0.2.9:9100/metrics',
    '192.0.2.9:99999',
    '192.0.2.999:9100',
    '2001:db8::5:9100',
    '[w1]:1',
  ].map((address): Mistake => [
    'error not-a-target',
    [watched, prometheus(`targets: { ups: { addresses: ['${address}'] } }`)],
    /is not an address with a port/,
  ]),
  [
    'error quorum-not-watched',
    [watched, prometheus('exporters: [eye, w1, w3]')],
    /w2 is listed under "quorum" but is not monitored/,
  ],
  [
    'error secret-in-url',
    [watched, prometheus('alertmanager: { webhook: { url: https://lab:hunter2@alerts.example.com/ } }')],
    /contains a username or password/,
  ],
  [
    'acceptable secret-in-url',
    [...monitoring, receiver(slackUrl)],
    'remove "alertmanager"',
    [prometheus('alertmanager: null'), target('slack: {}')],
  ],
  [
    'error secret-in-url',
    [...monitoring, receiver('https://me:pw@alerts.example.org')],
    'token: true',
    [...monitoring, prometheus('alertmanager: { webhook: { token: true } }')],
  ],
  ['warning secret-url-unused', [watched, prometheus('alertmanager: null'), webhook('secretUrl: true')], /secret URL/],
  [
    'warning secret-url-unused',
    [server, prometheus('servers: [web]'), patchWebGuest('debian: 12'), target('slack: {}')],
    'Debian 13',
    patchWebGuest('debian: 13'),
    alerts,
  ],
  ['error target-incomplete', [watched, targets('haproxy: { port: null }')], /has hosts but no port/],
  ['error target-incomplete', [watched, targets('haproxy: { hosts: null }')], /has a port but no hosts/],
  ['error target-incomplete', [watched, targets('x: { path: /m }')], /"x" has no targets/],
  [
    'error target-twice',
    [watched, targets('ups: { addresses: ["[fd00:61::11]:8404"], path: null, scheme: null }')],
    /\[fd00:61::11\]:8404 is already monitored as "haproxy"/,
  ],
  ['error unknown-host', [watched, prometheus('servers: [eyes, w3]')], /no host and no group "eyes"/],
  ['error unknown-host', [watched, prometheus('quorum: [node]')], /no host and no group "node"/],
  ['error unknown-host', [watched, targets('haproxy: { hosts: [w4] }')], /no host and no group "w4"/],
  ['error unknown-network', [watched, prometheus('network: gests')], /no network "gests"/],
]

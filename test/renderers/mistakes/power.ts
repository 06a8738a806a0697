/** power and ups. */
import { addSecondNetwork, patchNode, patchService, patchWebGuest } from '../small-lab-patches.ts'
import type { Mistake } from './mistake.ts'
import { proxmox } from './patches.ts'

const power = (keys: string) => patchService('power', keys)
const ups = (keys: string) => patchService('ups', keys)
const fed = ups('feeds: [nodes], batteryTime: 1h')
const cabled = [fed, ups('host: n1')]
const upsServer = (address: string) => ups(`server: { address: ${address}, user: monuser }`)
const slowGuest = (seconds: number) =>
  patchWebGuest(
    `create: { template: 'local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst', storage: local-lvm, shutdownTimeout: ${seconds} }`,
  )
const version8 = ['lab.yaml: { debian: 12 }', proxmox('version: 8')]

export const powerMistakes: readonly Mistake[] = [
  [
    'warning no-switch-on',
    [power('switchOn: { n1: IPMI, n2: IPMI }')],
    'or one for "nodes"',
    power('switchOn: { n3: IPMI }'),
    power('switchOn: { nodes: The button }'),
  ],
  ['error unknown-host', [power('switchOn: { node: IPMI }')], 'nodes', power('switchOn: { node: null, nodes: IPMI }')],
  ['error unknown-host', [fed, ups('host: n11')], 'n1', ups('host: n1')],
  ['error unknown-host', [...cabled, ups('feeds: [nodse]')], 'nodes', fed],
  ['error unknown-network', [...cabled, ups('network: lann')], 'lan', ups('network: lan')],
  [
    'warning ups-battery-too-small',
    [...cabled, ups('batteryTime: 10m'), slowGuest(900)],
    "shorten the guests' shutdown timeouts",
    slowGuest(60),
    fed,
  ],
  [
    'warning ups-breaks-quorum',
    [...cabled, ...version8, ups('feeds: [n1, n2]')],
    'add n3 to "feeds"',
    ups('feeds: [n1, n2, n3]'),
    ups('feeds: [n1]'),
  ],
  ['error ups-feeds-guest', [...cabled, ups('feeds: [n1, web]')], '"feeds: [nodes]"', fed],
  [
    'error ups-host-and-server',
    [...cabled, upsServer('10.9.0.9')],
    'remove "host" or "server"',
    ups('host: null'),
    ups('server: null'),
  ],
  ['error ups-host-is-guest', [fed, ups('host: web')], 'write "host: n1"', ups('host: n1')],
  ['warning ups-host-not-fed', [...cabled, ups('feeds: [n2, n3]')], 'add it to "feeds"', ups('feeds: [n1, n2, n3]')],
  [
    'error ups-not-in-network',
    [...cabled, ...addSecondNetwork([1, 2]), ups('network: back')],
    'write "network: lan"',
    ups('network: lan'),
    patchNode(3, 'addresses: { back: { port: eno2, address: 10.9.5.3 } }'),
  ],
  ['error ups-option-is-secret', [...cabled, ups('options: { authPassword: x }')], 'remove it', ups('options: null')],
  [
    'error ups-option-reserved',
    [...cabled, ups('options: { port: /dev/ttyS0 }')],
    'set "port" next to "host"',
    ups('options: null, port: /dev/ttyS0'),
  ],
  [
    'error ups-server-in-lab',
    [fed, upsServer('10.9.0.20')],
    'replace "server" with "host: n1"',
    ups('server: null, host: n1'),
  ],
  [
    'error ups-server-in-lab',
    [fed, upsServer('10.9.0.2')],
    'replace "server" with "host: n2"',
    ups('server: null, host: n2'),
  ],
  [
    'warning ups-shutdown-too-late',
    [...cabled, ups('shutdownAfter: 59m')],
    'or remove "shutdownAfter"',
    ups('shutdownAfter: null'),
  ],
  ['error ups-without-source', [fed], 'write "host: n1"', ups('host: n1'), upsServer('10.9.0.9')],
]

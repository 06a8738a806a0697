import { addGuest, patchService } from '../small-lab-patches.ts'
import { everyday } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { guest } from './patches.ts'

const apps = (keys: string) => patchService('groups', `apps: { ${keys} }`)
const grouped = [everyday, apps('guests: [wiki, docker], minimum: 1, probe: { port: 80 }')]
const probe = (keys: string) =>
  patchService('groups', `site: { guests: [web, spare], minimum: 1, probe: { port: 80, ${keys} } }`)

export const groupsMistakes: readonly Mistake[] = [
  ['warning group-needs-one-node', [...grouped, guest('docker', 'node: pve1')], /without pve1/],
  [
    'warning group-needs-one-node',
    [addGuest('a', 1, 'n1'), patchService('groups', 'db: { guests: [web, a], minimum: 1, probe: { port: 80 } }')],
    'spread its guests',
    addGuest('a', 1, 'n2'),
  ],
  [
    'warning group-needs-one-node',
    [addGuest('a', 1, 'n2'), patchService('groups', 'db: { guests: [web, a], minimum: 2, probe: { port: 80 } }')],
    'add a guest on another node, or lower the minimum',
    patchService('groups', 'db: { minimum: 1 }'),
    [addGuest('b', 2, 'n3'), patchService('groups', 'db: { guests: [web, a, b] }')],
  ],
  ['error group-too-small', [...grouped, apps('minimum: 3')], /has 2 guests/],
  ['error group-with-node', [...grouped, apps('guests: [wiki, pve1]')], /^pve1 is a node/],
  ['error probe-http-and-https', [...grouped, apps('probe: { http: /, https: / }')], /both/],
  [
    'error probe-http-and-https',
    [addGuest('spare', 1, 'n2'), probe('http: /, https: /')],
    'remove one of them',
    probe('http: null'),
    probe('https: null'),
  ],
  ['error probe-status-without-path', [...grouped, apps('probe: { status: 401 }')], /sends no request/],
  [
    'error probe-without-address',
    [...grouped, guest('wiki', 'addresses: { lan: { dhcp: true, address: null, gateway: null } }')],
    /^wiki has no/,
  ],
  ['error unknown-host', [...grouped, apps('guests: [wiki, doker]')], /"doker"/],
  ['error unknown-network', [...grouped, apps('probe: { network: wan }')], /"wan"/],
]

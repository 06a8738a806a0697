/** The review names the settings that still have an address that leaves the lab. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { planEdit } from '../review/everyday-lab.ts'
import { baseLab, container, crm, mail, proxmox, vm } from '../review/refusals/scenarios.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'

const [ip, ip6] = ['192.0.2.4', '2001:db8::4']
const lab = applyMergePatch(baseLab, {
  'networks.yaml': { lan: { subnets: ['192.0.2.0/24', '2001:db8::/64'] } },
  [mail]: container({}, { addresses: { lan: [ip, ip6] } }),
  [crm]: vm({}, { os: null }),
})
const destroy = { [mail]: { destroy: 'mail' } }

function describe(from: LabValues, change: Json): string {
  const { effects } = planEdit(from, applyMergePatch(from, change))
  return effects.flatMap(({ kind, detail }) => (kind === 'address-still-used' ? detail : [])).join('\n')
}

const withOwnFile = (text: string) => ({
  'services/custom.yaml': { relay: { hosts: ['crm'], files: ['/etc/relay.conf'] } },
  'files/crm/etc/relay.conf': text,
})
const compose = `services:\n  web:\n    image: web:1.0\n    restart: always\n    extra_hosts: ['db:${ip}']\n`

const users: readonly (readonly [patch: Json, place: string])[] = [
  [{ 'services/resolver.yaml': { hosts: ['crm'], servers: ['192.0.2.1', ip] } }, 'services/resolver.yaml (servers)'],
  [
    {
      'networks.yaml': { lan: { gateway: ip } },
      [mail]: { addresses: { lan: { address: [ip, ip6], gateway: '192.0.2.1' } } },
    },
    'networks.yaml (lan.gateway)',
  ],
  [
    { [crm]: { addresses: { lan: { address: '192.0.2.52', gateway: ip } } } },
    'guests/crm.yaml (addresses.lan.gateway)',
  ],
  [{ [crm]: { create: { options: { nameserver: ip } } } }, 'guests/crm.yaml (create.options.nameserver)'],
  [
    { [proxmox]: { storage: { iso: { nfs: { server: ip, export: '/a' }, content: ['iso'] } } } },
    '(storage.iso.nfs.server)',
  ],
  [withOwnFile(`# was ${ip}\nurl = http://${ip}:25/\n`), 'files/crm/etc/relay.conf (line 2)'],
  [
    withOwnFile('url = http://[2001:DB8:0::4]:25/\n'),
    `${ip6} once mail is destroyed, but it is still in files/crm/etc`,
  ],
  [
    { 'services/apps.yaml': { web: { hosts: ['crm'] } }, 'apps/web/compose.yaml': compose },
    'apps/web/compose.yaml (line 5)',
  ],
]

for (const [patch, place] of users)
  test(`names ${place}`, () => assert.match(describe(applyMergePatch(lab, patch), destroy), place))

test('an address that only contains the destroyed one is not named', () => {
  const similar = withOwnFile(`${ip}1 1${ip} ${ip}.7 1.${ip} ${ip6}1 ${ip6}:1\n`)
  assert.is(describe(applyMergePatch(lab, similar), destroy), '')
})

test('an address is not named if the change corrects the setting, or another host has the address', () => {
  const used = applyMergePatch(lab, withOwnFile(`${ip}\n`))
  assert.is(describe(used, { ...destroy, ...withOwnFile('192.0.2.9\n') }), '')
  assert.is(describe(used, { ...destroy, [crm]: { addresses: { lan: ip } } }), '')
})

test('after the destruction, only a file that gains the address is named', () => {
  const destroyed = applyMergePatch(applyMergePatch(lab, withOwnFile(`${ip}\n`)), destroy)
  const resolver = { 'services/resolver.yaml': { hosts: ['crm'], servers: [ip] } }
  assert.match(describe(destroyed, resolver), /still in services\/resolver\.yaml \(servers\)\.$/)
})

test('the old address of a guest, of a node that leaves, and of a virtual IP is named', () => {
  const uses = (address: string, patch: Json = {}) =>
    applyMergePatch(applyMergePatch(lab, patch), withOwnFile(`${address}\n`))
  const readdress = { [mail]: { addresses: { lan: ['192.0.2.63', ip6] } } }
  assert.is(
    describe(uses(ip), readdress),
    `${ip} is no longer an address of mail, but it is still in files/crm/etc/relay.conf (line 1).`,
  )
  assert.is(describe(uses(ip), { ...readdress, ...withOwnFile('192.0.2.63\n') }), '')

  const node = { 'nodes/pve9.yaml': { id: 9, addresses: { lan: { port: 'eno1', address: '192.0.2.99' } } } }
  assert.match(describe(uses('192.0.2.99', node), { 'nodes/pve9.yaml': null }), '192.0.2.99 leaves the lab with pve9')

  const virtual = (web: string) => ({ 'networks.yaml': { lan: { virtual: { web } } } })
  assert.match(describe(uses('192.0.2.98', virtual('192.0.2.98')), virtual('192.0.2.97')), 'no longer a virtual IP')
})

test('a guest that is no longer managed keeps its address', () => {
  assert.is(describe(applyMergePatch(lab, withOwnFile(`${ip}\n`)), { [mail]: null }), '')
})

test.run()

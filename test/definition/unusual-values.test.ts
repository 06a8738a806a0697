/** Unusual values are accepted if the daemon accepts them. Otherwise the refusal names its cause. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { importPveRealms } from '../../renderers/proxmox/read/read-realms.ts'
import { maxBytesWithPlaceholdersFilled } from '../../scripts/lib/bundle/text.ts'
import { renderLabValues } from '../settings/state.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'

for (const [patch, expected] of [
  ['services/proxmox.yaml: { version: "8" }', /write {2}version: 8 {2}without quotes$/],
  ['lab.yaml: { debian: "13" }', /write {2}debian: 13 {2}without quotes$/],
  ['lab.yaml: { name: "my\u200Blab" }', /invisible character \(U\+200B\)/],
  ['lab.yaml: { name: "my\u2013lab" }', /dash \(U\+2013\)/],
  ['lab.yaml: { platform: "proxmox\u00A0" }', /trailing space \(U\+00A0\)/],
  ['lab.yaml: { upkeep: { window: "Sat\u00A001:00-04:00" } }', /special space \(U\+00A0\)/],
  ['lab.yaml: { name: “lab” }', /quote \(U\+201C\)/],
  ['lab.yaml: { upkeep: { window: "Saturday 01:00\u201304:00" } }', /is not valid here: /],
  ['services/proxmox.yaml: "```yaml\\nversion: 9\\n```\\n"', /Markdown code fence/],
  ['guests/web.yaml: { tags: [24.04] }', /write {2}"24.04"$/],
  ['guests/web.yaml: { tags: ["a;b"] }', /because it contains ";"/],
  ['guests/web.yaml: { tags: [.hidden] }', /because it starts with "."/],
  ['guests/web.yaml: { addresses: { lan: null } }', /"web" has no address/],
  ['guests/web.yaml: { os: other, create: {}, addresses: { lan: null } }', /"web" has no address/],
  ['guests/web.yaml: { addresses: { lan: 10.9.0.20/32 } }', /prefix length .* add "inherit: false"/],
] as const) {
  test(`refuses ${patch}`, () => {
    assert.match(
      listLabProblems(buildSmallLab(patch))
        .map(({ message, help }) => `${message}: ${help}`)
        .join('\n'),
      expected,
    )
  })
}

const storage = (keys: string) => `services/proxmox.yaml: { storage: { nas: { content: [backup], ${keys} } } }`

for (const [patch, expected] of [
  [storage('nfs: { server: nas, export: / }'), 'export /\\n'],
  [storage('nfs: { server: nas, export: /volume1/VM Backups }'), 'export /volume1/VM Backups'],
  [
    storage(`pbs: { server: nas, datastore: main, username: pve@AD.example, fingerprint: '${'AB:'.repeat(31)}AB' }`),
    'username pve@AD.example',
  ],
  [
    "services/proxmox.yaml: { realms: { staff: { servers: [ldap], baseDn: dc=a, userAttribute: uid, comment: 'Büro:\u00A01' } } }",
    'comment B%C3%BCro%3A%C2%A01',
  ],
  ["services/sysctl.yaml: { values: { nodes: { net.ipv4.ip_local_reserved_ports: '8080,9148' } } }", '= 8080,9148'],
  ["guests/web.yaml: { tags: [Web, '24.04', _a, c++], create: {} }", 'tags: 24.04;Web;_a;c++'],
  ['guests/web.yaml: { create: { features: [nesting=1, nesting, fuse] } }', 'features: fuse=1,nesting=1\\n'],
  [
    "guests/web.yaml: { type: vm, os: other, create: { existing: true, usb: [{ id: '0x10C4:0xEA60' }] } }",
    'usb/10c4-ea60: host=10c4:ea60',
  ],
  ['guests/web.yaml: { addresses: { lan: { address: 10.9.0.20/32, inherit: false } }, create: {} }', 'ip=10.9.0.20/32'],
] as const) {
  test(`renders ${expected}`, () => assert.ok(JSON.stringify(renderLabValues(buildSmallLab(patch))).includes(expected)))
}

test('a tag that is an address selects no host, so that it cannot change a firewall rule', () => {
  const firewall =
    'services/firewall.yaml: { hosts: [nodes], flows: { a: { from: [10.7.7.7], to: [nodes], tcp: [81] } } }'
  const render = (tag: string) =>
    JSON.stringify(renderLabValues(buildSmallLab(firewall, `guests/web.yaml: { tags: [${tag}] }`)))
  assert.match(render('plain'), /saddr[^"]{0,5}10\.7\.7\.7/)
  assert.match(render('10.7.7.7'), /saddr[^"]{0,5}10\.7\.7\.7/)
})

test('a secret counts with the largest size that it can have', () => {
  const size = (count: number, secret: (index: number) => string, format?: 'uuid') =>
    maxBytesWithPlaceholdersFilled(
      Array.from({ length: count }, (_, index) => ({
        secret: secret(index),
        kind: 'text',
        half: 'whole',
        ...(format && { format }),
      })),
    )
  assert.equal([size(500, String, 'uuid'), size(500, String), size(100, () => 'same')], [18_000, 393_216, 1_638_400])
})

test("import decodes a realm's comment", () => {
  const [entry] = importPveRealms({ path: 'domains.cfg', text: 'ldap: staff\n\tcomment B%C3%BCro%3A 1\n' })
  assert.is(entry?.addToService({ version: 9 })?.realms?.['staff']?.comment, 'Büro: 1')
})

test.run()

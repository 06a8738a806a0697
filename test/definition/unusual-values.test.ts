/** Unusual values are accepted if the daemon accepts them. Otherwise the refusal names its cause. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { importPveRealms } from '../../renderers/proxmox/read/read-realms.ts'
import { renderLabValues } from '../settings/state.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'

for (const [patch, expected] of [
  ['services/proxmox.yaml: { version: "8" }', /remove the quotes$/],
  ['lab.yaml: { debian: "13" }', /remove the quotes/],
  ['lab.yaml: { name: "my\u200Blab" }', /invisible character \(U\+200B\)/],
  ['lab.yaml: { name: "my\u2013lab" }', /dash \(U\+2013\)/],
  ['lab.yaml: { platform: "proxmox\u00A0" }', /trailing space \(U\+00A0\)/],
  ['lab.yaml: { upkeep: { window: "Sat\u00A001:00-04:00" } }', /special space \(U\+00A0\)/],
  ['lab.yaml: { name: “lab” }', /quote \(U\+201C\)/],
  ['lab.yaml: { upkeep: { window: "Saturday 01:00\u201304:00" } }', /is not valid here: /],
  ['services/proxmox.yaml: "```yaml\\nversion: 9\\n```\\n"', /Markdown code fence/],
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
] as const) {
  test(`renders ${expected}`, () => assert.ok(JSON.stringify(renderLabValues(buildSmallLab(patch))).includes(expected)))
}

test("import decodes a realm's comment", () => {
  const [entry] = importPveRealms({ path: 'domains.cfg', text: 'ldap: staff\n\tcomment B%C3%BCro%3A 1\n' })
  assert.is(entry?.addToService({ version: 9 })?.realms?.['staff']?.comment, 'Büro: 1')
})

test.run()

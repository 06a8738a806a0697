/** Each kind of guest key is described once, in renderers/shared/guests/. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { GuestCreateOptions, Host } from '../../renderers/renderer.ts'
import {
  findCreateKeyKind,
  formatGuestKey,
  guestKeyKinds,
  listRemovedKeyPrefixes,
  parseGuestKey,
} from '../../renderers/shared/guests/keys.ts'
import { doClaimsOverlap, listGuestClaims } from '../../renderers/shared/guests/node-ties.ts'
import schema from '../../scripts/lib/definition/schema/base.schema.json' with { type: 'json' }
import { readSourceTree } from './source-tree.ts'

const prefixes = guestKeyKinds.flatMap(({ lines }) => lines.flatMap((line) => /^\w+(?=\/)/.exec(line) ?? [])).join('|')
const numbered = guestKeyKinds.flatMap(({ proxmoxKeys }) => proxmoxKeys.flatMap((key) => /^\w+(?=#)/.exec(key) ?? []))

const ownParsers = [
  // The prefix of a line, in a string or a regular expression.
  new RegExp(String.raw`['\`]\+?(?:${prefixes})/|[\^(|:](?:${prefixes})\)?\\/`),
  // A numbered key of Proxmox VE.
  new RegExp(String.raw`\b(?:${numbered.join('|')})\)?(?:\\d|\[0-9)`),
  // The path of a guest's configuration.
  /pve\\\/nodes|\\d\+\)\\\.conf|endsWith\(`\/[^`]*\.conf`\)/,
]

/** Comments, and the secrets in /etc/pve/priv/storage/. */
const unrelated = /^\s*(?:\/?\*|\/\/)|secretFile\(|pve\\\/priv/

const hasOwnParser = (line: string) => !unrelated.test(line) && ownParsers.some((each) => each.test(line))

/** The parser of Proxmox VE's file format is below the description, and the test doubles must not depend on it. */
const exempt = /^renderers\/shared\/(?:guests\/|formats\/parse-guest-config\.ts)|^scripts\/lib\/simulator\//

test('only the description takes guest keys apart', () => {
  const faults = [
    "key.startsWith('card/')",
    String.raw`/^(?:bind|device)\//.test(key)`,
    String.raw`/^net\d+$/.test(key)`,
    'path.endsWith(`/${vmid}.conf`)',
  ]
  assert.equal(faults.filter(hasOwnParser), faults, 'the rule finds what it is for')
  const files = ['renderers', 'scripts'].flatMap((folder) => readSourceTree(folder, /\.ts$/))
  const found = files.flatMap(({ path, text }) =>
    exempt.test(path)
      ? []
      : text.split('\n').flatMap((line) => (hasOwnParser(line) ? [`${path}: ${line.trim()}`] : [])),
  )
  assert.equal(found, [])
})

const createKeys: Readonly<Record<string, object>> = schema.$defs.guest.properties.create.properties

test('each key of "create" in the schema has exactly one kind', () => {
  const described = guestKeyKinds.flatMap(({ labKeys }) => labKeys.flatMap((key) => /(?<=^create\.).*/.exec(key) ?? []))
  assert.equal(described.toSorted(), Object.keys(createKeys).toSorted())
})

test('a kind has the type that the schema gives its key', () => {
  const jsonTypes = {
    boolean: 'boolean',
    number: 'integer',
    size: 'string',
    text: 'string',
    words: 'array',
    list: 'array',
    map: 'object',
  }
  for (const [key, definition] of Object.entries(createKeys)) {
    const type = findCreateKeyKind(key)?.type
    if ('type' in definition && type !== undefined) assert.is(jsonTypes[type], definition.type, key)
  }
})

test('the key of each line is parsed as its kind, with the name that the lab uses', () => {
  for (const kind of guestKeyKinds)
    for (const line of kind.lines) {
      const name = line.endsWith('PATH') ? '/srv/a:b' : line.endsWith('NAME') ? 'scsi1' : ''
      const parsed = parseGuestKey(formatGuestKey({ ...kind, lines: [line] }, name))
      assert.is(parsed.kind, kind, line)
      assert.is(parsed.owner?.key ?? parsed.name, name, line)
    }
})

test('the prefixes that manifests store do not change', () => {
  const always = ['card/', 'copies', 'tags']
  assert.equal(listRemovedKeyPrefixes(['cores', 'drive/scsi1', 'mount/srv']), always)
  assert.equal(listRemovedKeyPrefixes(['usb/1-2']), [...always, 'bind/', 'device/', 'pci/', 'usb/'])
  assert.equal(listRemovedKeyPrefixes(['option/rootfs,acl', 'cdrom/ide0']), [
    ...always,
    'cdrom/',
    'nodedisk/',
    'option/',
  ])
})

test('claims overlap if they name the same thing of the node, however it is spelled', () => {
  const claim = (create: GuestCreateOptions) =>
    listGuestClaims({ name: 'shop', kind: 'guest', guest: { create } } as Host)[0]!
  const pci = (address: string) => claim({ pci: [{ address }] })
  assert.ok(doClaimsOverlap(pci('01:00'), pci('0000:01:00.1')))
  assert.not(doClaimsOverlap(pci('01:00.0'), pci('01:00.1')))
  assert.not(doClaimsOverlap(pci('01:00'), pci('0001:01:00')))
  assert.not(doClaimsOverlap(claim({ usb: [{ port: '1-2' }] }), claim({ usb: [{ port: '1-2.3' }] })))
  assert.not(doClaimsOverlap(claim({ usb: [{ mapping: 'a' }] }), claim({ pci: [{ mapping: 'a' }] })))
  const shared = [{ pci: [{ address: '01:00', mdev: 'a' }] }, { bindMounts: { '/srv': { source: '/tank' } } }]
  assert.equal(
    [pci('01:00'), ...shared.map(claim)].map(({ isExclusive }) => isExclusive),
    [true, false, false],
  )
})

test.run()

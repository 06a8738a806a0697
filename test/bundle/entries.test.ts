/**
 * Configuration files that other tools also write. The formats are those of pve-common's SectionConfig.pm and
 * pve-access-control's AccessControl.pm.
 */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { EntryOwnership } from '../../renderers/renderer.ts'
import { parseSharedEntries } from '../../scripts/lib/bundle/entries/format.ts'
import { mergeIntoSharedFile } from '../../scripts/lib/bundle/entries/merge.ts'
import { selectEntryFormat } from '../../scripts/lib/bundle/entries/pve-formats.ts'

const users: EntryOwnership = {
  by: 'records',
  kinds: {
    user: { name: 1, lists: [] },
    group: { name: 1, lists: [2] },
    role: { name: 1, lists: [] },
    acl: { name: 2, lists: [3, 4], pairs: true },
  },
}
const all: readonly EntryOwnership[] = [{ by: 'sections' }, { by: 'keys' }, users]

/** Merges `ours` into the text. `names` lists the entries that quorate managed before. */
function put(own: EntryOwnership, text: string, ours: string, names: readonly string[] = []): string {
  const format = selectEntryFormat(own)
  return mergeIntoSharedFile(format, text, new Set(names), parseSharedEntries(format, ours))
}

/** Both realistic and malformed lines for such files. */
const line = fc.oneof(
  fc.constantFrom(
    '',
    ' ',
    '# dir: x',
    'dir: local',
    'nfs: far',
    '\tpath /x',
    ' content iso,backup',
    'keyboard: de',
    '[snap]',
    '0',
    'user:a@pam:1:0:::::',
    'group:ops:a@pam,b@pam:all:',
    'acl:1:/:@ops,a@pam:R1,R2:',
    'acl:0:/vms:@x:R1:',
    'role:R1:A,B:',
  ),
  fc.string({ unit: 'binary-ascii', maxLength: 12 }).map((text) => text.replaceAll('\n', '')),
  fc.string({ minLength: 1, maxLength: 4 }).map((text) => Buffer.from(text).toString('latin1').replaceAll('\n', '')),
)
const anyText = fc
  .tuple(fc.array(line, { maxLength: 14 }), fc.constantFrom('', '\n'))
  .map(([lines, end]) => lines.join('\n') + end)

test('splitting any file is lossless, and merging no entries changes nothing', async () => {
  await fc.assert(
    fc.property(anyText, fc.constantFrom(...all), (text, own) => {
      const format = selectEntryFormat(own)
      assert.is(
        format
          .split(text)
          .map(({ raw }) => raw)
          .join(''),
        text,
      )
      assert.is(mergeIntoSharedFile(format, text, new Set(['never there']), new Map()), text)
    }),
    { numRuns: 400 },
  )
})

const ours = {
  sections: 'dir: mine\n\tpath /mine\n\tcontent iso\n\n',
  keys: 'mine: 1\n',
  records: 'group:mine:a@pam:x:\nrole:Mine:A:\nacl:1:/mine:@mine:Mine:\n',
  tokens: 'mine@pve!ci 1\n',
} as const

test('foreign entries and lines keep their order while managed entries are added and removed', async () => {
  await fc.assert(
    fc.property(anyText, fc.constantFrom(...all), (text, own) => {
      const format = selectEntryFormat(own)
      const mine = parseSharedEntries(format, ours[own.by])
      const names = new Set(mine.keys())
      const foreign = (whole: string) =>
        format.split(whole).filter(({ raw, entries }) => raw !== '\n' && !entries.some(([name]) => names.has(name)))
      const raws = (whole: string) => foreign(whole).map(({ raw }) => raw.replace(/\n*$/, ''))
      const there = mergeIntoSharedFile(format, text, new Set(), mine)
      assert.equal(raws(there), raws(text))
      for (const [name, is] of mine) assert.is(parseSharedEntries(format, there).get(name), is)
      assert.is(mergeIntoSharedFile(format, there, names, mine), there, 'merging is idempotent')
      assert.is(mergeIntoSharedFile(format, there, names, new Map()).replace(/\n$/, ''), text.replace(/\n$/, ''))
    }),
    { numRuns: 400 },
  )
})

test('only an empty line ends a section, as in Proxmox VE', () => {
  const text = 'dir: local\n\tpath /x\nnfs: lost\n \nnfs: lost2\n\tserver y\n\ndir: next\n\tpath /z'
  assert.equal([...parseSharedEntries(selectEntryFormat({ by: 'sections' }), text).keys()], ['local', 'next'])
})

test('an equivalent entry with different formatting is not rewritten', () => {
  const shown = 'dir: mine\n    content backup,iso\n    path /x\n\n'
  assert.is(put({ by: 'sections' }, shown, 'dir: mine\n\tpath /x\n\tcontent iso,backup\n\n'), shown)
  assert.is(
    put({ by: 'keys' }, 'migration: network=10.0.0.0/24,secure\n', 'migration: secure,network=10.0.0.0/24\n'),
    'migration: network=10.0.0.0/24,secure\n',
  )
  assert.is(
    put(users, 'acl:1:/vms:@others,@ops:Admin:\n', 'acl:1:/vms:@ops:Admin:\n'),
    'acl:1:/vms:@others,@ops:Admin:\n',
  )
})

test('an entry that left the lab is removed, and a changed one is updated in place', () => {
  const text = '# top\ndir: a\n\tpath /a\n\ndir: b\n\tpath /b\n\ndir: c\n\tpath /c\n\n'
  const result = put({ by: 'sections' }, text, 'dir: b\n\tpath /new\n\n', ['a', 'b'])
  assert.is(result, '# top\ndir: b\n\tpath /new\n\ndir: c\n\tpath /c\n\n')
})

test('only managed items are removed from a line that also has foreign items', () => {
  const text = 'group:ops:anna@pam,bob@pam:all:\nacl:1:/:@ops,@x:R1,R2:\n'
  assert.is(put(users, text, '', ['group ops bob@pam']), 'group:ops:anna@pam:all:\nacl:1:/:@ops,@x:R1,R2:\n')
  assert.is(
    put(users, text, '', ['acl / @ops R1']),
    'group:ops:anna@pam,bob@pam:all:\nacl:1:/:@ops,@x:R2:\nacl:1:/:@x:R1:\n',
  )
})

test('a role on several lines has the privileges of all of them', () => {
  const entries = parseSharedEntries(selectEntryFormat(users), 'role:R:A,B:\nrole:R:B,C:\n')
  assert.equal([...entries], [['role R', 'role:R:A,B,C:\n']])
})

test('a role on several lines loses only the privileges that left the lab', () => {
  const text = 'role:R:A:\nrole:Other:X:\nrole:R:B,C:\n'
  assert.is(put(users, text, 'role:R:A:\n'), text)
  assert.is(put(users, text, 'role:R:A,B,C:\n'), text)
  assert.is(put(users, text, 'role:R:A,D:\n'), 'role:R:A,B,C,D:\nrole:Other:X:\n')
  assert.is(put(users, text, '', ['role R']), 'role:Other:X:\n')
  const wanted = new Map([['role R', 'role:R:A:\n']])
  const deployed = new Map([['role R', ['role:R:A,B:\n']]])
  assert.is(
    mergeIntoSharedFile(selectEntryFormat(users), text, new Set(['role R']), wanted, deployed),
    'role:R:A,C:\nrole:Other:X:\n',
  )
})

test('a user on two lines keeps the fields of the last one, which is the one that Proxmox VE uses', () => {
  const text = 'user:ann@pve:1:0:::old@example.com:::\nuser:ann@pve:0:0:::new@example.com:::\n'
  assert.is(put(users, text, 'user:ann@pve:::Ann:::::\n'), 'user:ann@pve:0:0:Ann::new@example.com:::\n')
})

test('groups and roles are written before the ACLs that use them', () => {
  const fresh = 'role:Mine:A:\ngroup:mine::x:\nacl:1:/mine:@mine:Mine:\n'
  assert.is(put(users, '', fresh), 'group:mine::x:\nrole:Mine:A:\nacl:1:/mine:@mine:Mine:\n')
  assert.is(
    put(users, 'user:root@pam:1:0:::::\n\ngroup:a:::\n\nacl:1:/:@a:R:\n', fresh),
    'user:root@pam:1:0:::::\n\ngroup:a:::\ngroup:mine::x:\nrole:Mine:A:\n\nacl:1:/:@a:R:\nacl:1:/mine:@mine:Mine:\n',
  )
})

test('the snapshot sections of a guest configuration are not changed', () => {
  const text = 'memory: 512\nscsi0: local:100/disk.raw\n\n[before]\nmemory: 256\nvga: std\n'
  assert.is(
    put({ by: 'keys' }, text, 'vga: qxl\nmemory: 1024\n'),
    'memory: 1024\nscsi0: local:100/disk.raw\nvga: qxl\n\n[before]\nmemory: 256\nvga: std\n',
  )
})

test.run()

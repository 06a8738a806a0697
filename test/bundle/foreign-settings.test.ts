/**
 * Every entry that quorate writes keeps the settings that the lab does not mention: keys, options in a property string,
 * and list items.
 */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { pveUserRecords } from '../../renderers/shared/formats/pve-user-records.ts'
import { parseSharedEntries } from '../../scripts/lib/bundle/entries/format.ts'
import { mergeIntoSharedFile, revertSharedFile } from '../../scripts/lib/bundle/entries/merge.ts'
import {
  pveSectionConfigFormat,
  pveKeyValueConfigFormat,
  selectEntryFormat,
} from '../../scripts/lib/bundle/entries/pve-formats.ts'
import {
  findConflictingUnmanagedEntries,
  haveSameConfigFileEntries,
  isCoManagedFile,
} from '../../scripts/lib/hosts/state/shared-entries.ts'
import { buildSettingCase, locateAllSettings } from '../settings/setting-cases.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { renderLabValues } from '../settings/state.ts'
import { everydayLab } from '../review/everyday-lab.ts'

const sharedFilesOf = (lab: LabValues) =>
  Object.values(renderLabValues(lab).hosts).flatMap(({ parts }) =>
    parts.flatMap(({ files }) => files.filter(isCoManagedFile)),
  )

/** Each entry before and after each change to a Proxmox VE or guest setting. */
const changes = locateAllSettings()
  .filter(({ asked }) => /^(proxmox|guests)\./.test(asked.key))
  .map(buildSettingCase)
  .flatMap(({ set, changed, without }) =>
    [changed, without].flatMap((other) => (other === null ? [] : [[set, other] as const])),
  )
  .flatMap(([from, to]) => {
    const after = sharedFilesOf(to)
    return sharedFilesOf(from).flatMap(({ path, own, entries = {} }) =>
      Object.entries(entries).flatMap(([name, old]) => {
        const wanted = after.find((file) => file.path === path)?.entries?.[name]
        return wanted === undefined ? [] : [JSON.stringify({ own, name, old, wanted })]
      }),
    )
  })

/** Where and how other tools can add settings. Derived from Proxmox VE's schemas, not from quorate's own table. */
const additions: readonly (readonly [where: RegExp, add: string])[] = [
  [/^\t(?:content|resources|vmid) .*/m, '$&,WORD'],
  [/^\tnodes .*/m, '$&,WORD'],
  [/^\tprune-backups .*/m, '$&,WORD=3'],
  [/^\w[\w-]*: \S+\n(?=\t|$)/, '$&\tWORD 1\n'],
]
const keyAdditions: typeof additions = [
  [/^(?:bwlimit|ha|migration|startup|features|vga|audio0|spice_enhancements|usb\d|card\/\w+): .*/, '$&,WORD=1'],
  [/^tags: .*/, '$&;WORD'],
]
const recordAdditions: typeof additions = [
  [/^(role:[^:]+:[^:]+)/, '$1,WORD'],
  [/^(group:[^:]+::):/, '$1WORD:'],
  [/^(pool:[^:]+:):/, '$1WORD:'],
]
// A line of token.cfg has only an ID and a value, so nothing can be added to it.
const byFormat = { sections: additions, keys: keyAdditions, records: recordAdditions, tokens: [] }

test('foreign keys, options and list items survive every change of every entry', async () => {
  const kinds = new Set<string>()
  for (const json of new Set(changes)) {
    const { own, name, old, wanted } = JSON.parse(json)
    const format = selectEntryFormat(own)
    const fitting = byFormat[own.by as keyof typeof byFormat].filter(([where]) => where.test(old) && where.test(wanted))
    // If the type changes, it is a different entry.
    if (fitting.length === 0 || old.split(':')[0] !== wanted.split(':')[0]) continue
    kinds.add(old.split(/[:\d/]/)[0])
    const property = fc.property(
      fc.subarray(fitting, { minLength: 1 }),
      fc.stringMatching(/^x[a-z]{5}$/),
      (chosen, word) => {
        const edited = chosen.reduce(
          (text, [where, add], at) => text.replace(where, add.replace('WORD', `${word}${at}`)),
          old,
        )
        const ours = (text: string) => new Map([[name, [text]]])
        assert.ok(haveSameConfigFileEntries(own, edited, old, [name], ours(old)), `drift in ${edited}`)
        const result = mergeIntoSharedFile(format, edited, new Set([name]), new Map([[name, wanted]]), ours(old))
        for (const at of chosen.keys()) assert.ok(result.includes(`${word}${at}`), `${edited} became ${result}`)
        const rest = result.replaceAll(new RegExp(`\t${word}\\d 1\n|[,;]?${word}\\d(=\\d)?`, 'g'), '')
        const meaning = (text: string) =>
          format.normalize(parseSharedEntries(format, text).get(name) ?? '').replace('\nstate started', '')
        // A flag that is off and "state started" are both equivalent to omitting the line.
        assert.is(meaning(rest).replaceAll(/\n\w+ 0$/gm, ''), meaning(wanted).replaceAll(/\n\w+ 0$/gm, ''))
      },
    )
    const plugins = [fc.defaultReporter({ includeErrorInReport: true })]
    await fc.assert(property, { seed: 49, numRuns: 5, noDefaultPlugins: true, plugins })
  }
  const expected =
    'dir zfspool nfs cifs lvm pbs ldap vzdump ct node-affinity role bwlimit ha migration startup features card'
  assert.equal(
    expected.split(' ').filter((kind) => !kinds.has(kind)),
    [],
  )
})

const merge = (format: typeof pveKeyValueConfigFormat, current: string, old: string, wanted: string) => {
  const previous = parseSharedEntries(format, old)
  const versions = new Map([...previous].map(([name, text]) => [name, [text]]))
  return mergeIntoSharedFile(format, current, new Set(previous.keys()), parseSharedEntries(format, wanted), versions)
}

test("removing a storage's node restriction also removes manually added nodes", () => {
  assert.is(
    merge(
      pveSectionConfigFormat,
      'dir: a\n\tpath /a\n\tnodes n1,n2\n',
      'dir: a\n\tpath /a\n\tnodes n1\n',
      'dir: a\n\tpath /a\n',
    ),
    'dir: a\n\tpath /a\n\n',
  )
})

test('a backup job that leaves the lab is kept for a manually added guest', () => {
  const job = (vmids: string) => `vzdump: j\n\tschedule 02:30\n\tvmid ${vmids}\n\n`
  assert.is(merge(pveSectionConfigFormat, job('110,300'), job('110'), ''), job('300'))
  assert.is(merge(pveSectionConfigFormat, job('110'), job('110'), ''), '')
})

const userCfgFormat = selectEntryFormat(pveUserRecords)

test('a group or pool that stays for other members keeps a manual comment, and loses that of the lab', () => {
  for (const [current, old, left] of [
    ['group:ops:anna@pve,ben@pve:Mine:\n', 'group:ops:anna@pve::\n', 'group:ops:ben@pve:Mine:\n'],
    ['group:ops:anna@pve,ben@pve:Ours:\n', 'group:ops:anna@pve:Ours:\n', 'group:ops:ben@pve::\n'],
    ['group:ops:anna@pve:Mine:\n', 'group:ops:anna@pve::\n', ''],
    ['pool:shop:Mine:110:nas:\n', 'pool:shop::110::\n', 'pool:shop:Mine::nas:\n'],
    ['pool:shop:Ours:110,200::\n', 'pool:shop:Ours:110::\n', 'pool:shop::200::\n'],
    ['pool:shop:Ours:110::vnet/lan/a:\n', 'pool:shop:Ours:110::\n', 'pool:shop::::vnet/lan/a:\n'],
    ['pool:shop:Ours:110:::\n', 'pool:shop:Ours:110::\n', ''],
    ['pool:shop:Mine:110::\npool:shop::200::\n', 'pool:shop::110::\n', 'pool:shop:Mine:::\npool:shop::200::\n'],
    ['pool:shop::110::\npool:shop:Mine:200::\n', 'pool:shop::110::\n', 'pool:shop:Mine:200::\n'],
    ['pool:shop:Ours:110::\npool:shop::200::\n', 'pool:shop:Ours:110::\n', 'pool:shop::200::\n'],
    ['pool:shop:Mine:110::\npool:shop::111::\n', 'pool:shop::110,111::\n', ''],
  ] as const) {
    assert.is(merge(userCfgFormat, current, old, ''), left)
    assert.is(merge(userCfgFormat, left, old, ''), left)
  }
})

test('a rollback returns the members of a pool on two lines, beside its comment and a later change', () => {
  const before = 'pool:shop:Mine:110::\npool:shop::200::\n'
  const after = merge(userCfgFormat, before, 'pool:shop::110::\n', '')
  const later = 'role:Watcher:VM.Audit:\n'
  assert.equal(
    parseSharedEntries(userCfgFormat, revertSharedFile(userCfgFormat, after + later, before, after)),
    parseSharedEntries(userCfgFormat, `pool:shop:Mine:110,200::\n${later}`),
  )
})

test('a member that was added on its own line does not hide the comment of its group or pool', () => {
  for (const [old, wanted] of [
    ['group:ops:anna@pve:Ours:\n', 'group:ops:anna@pve,ben@pve:Ours:\n'],
    ['pool:shop:Ours:110::\n', 'pool:shop:Ours:110,111::\n'],
  ] as const) {
    const result = merge(userCfgFormat, old, old, wanted)
    const names = parseSharedEntries(userCfgFormat, wanted).keys()
    assert.ok(haveSameConfigFileEntries(pveUserRecords, result, wanted, names, new Map()), `drift in ${result}`)
    assert.is(merge(userCfgFormat, result, wanted, wanted), result)
  }
})

test('a manual comment on a second line stays, unless the lab has a comment', () => {
  const current = 'group:ops:anna@pve::\ngroup:ops:ben@pve:Mine:\n'
  const old = 'group:ops:anna@pve::\n'
  assert.is(merge(userCfgFormat, current, old, old), current)
  const commented = merge(userCfgFormat, current, old, 'group:ops:anna@pve:Ours:\n')
  assert.is(parseSharedEntries(userCfgFormat, commented).get('group ops'), 'group:ops::Ours:\n')
})

test('an entry that stayed for other members can return to the lab, unless it has been changed since', () => {
  const files = sharedFilesOf(buildSettingCase(locateAllSettings().find(({ lab }) => lab === 'cluster')!).set)
  const conflicts = (path: string, name: string, wanted: string, text: string) =>
    findConflictingUnmanagedEntries(
      { ...files.find((file) => file.path === `/etc/pve/${path}`)!, entries: { [name]: wanted } },
      { text, names: new Set() },
    )
  const pool = (text: string) => conflicts('user.cfg', 'pool desks', 'pool:desks:Office:::\n', text)
  assert.equal(['pool:desks::101::\n', 'pool:desks:Mine:101::\n', 'pool:desks::::\n'].map(pool), [
    [],
    ['pool desks'],
    ['pool desks'],
  ])
  assert.equal(conflicts('user.cfg', 'group ops', 'group:ops::On call:\n', 'group:ops:ben@pve::\n'), [])
  const job = (vmid: number, more = '\tprune-backups keep-last=3\n') => `vzdump: j\n${more}\tvmid ${vmid}\n\n`
  assert.equal(
    [job(300), job(300, '\tprune-backups keep-last=9\n'), job(300, '')].map((text) =>
      conflicts('jobs.cfg', 'j', job(110), text),
    ),
    [[], ['j'], ['j']],
  )
  const rule = (vmid: number) => `node-affinity: r\n\tnodes pve1\n\tresources ct:${vmid}\n\n`
  assert.equal(conflicts('ha/rules.cfg', 'r', rule(110), rule(300)), [])
})

test('the lab can add an option to a line that it does not manage, but cannot overwrite one', () => {
  const files = sharedFilesOf(buildSettingCase(locateAllSettings().find(({ lab }) => lab === 'cluster')!).set)
  const datacenter = files.find(({ path }) => path === '/etc/pve/datacenter.cfg')!
  const conflicts = (wanted: string, text: string) =>
    findConflictingUnmanagedEntries(
      { ...datacenter, entries: { [wanted.split(':')[0]!]: `${wanted}\n` } },
      { text: `${text}\n`, names: new Set() },
    )
  assert.equal(conflicts('bwlimit: default=20480', 'bwlimit: restore=4000'), [])
  assert.equal(conflicts('bwlimit: default=20480', 'bwlimit: default=100,restore=4000'), ['bwlimit'])
  assert.equal(conflicts('migration: type=secure,network=192.0.2.0/24', 'migration: insecure'), ['migration'])
  assert.equal(conflicts('keyboard: fr', 'keyboard: de'), ['keyboard'])
})

test('a storage loses its mount point if its pool changes, and its options if its type changes', () => {
  const zfs = (pool: string, more = '') => `zfspool: a\n\tpool ${pool}\n${more}\n`
  assert.is(
    merge(pveSectionConfigFormat, zfs('old', '\tmountpoint /old\n\tsparse\n'), zfs('old'), zfs('new')),
    zfs('new', '\tsparse\n'),
  )
  assert.is(
    merge(pveSectionConfigFormat, zfs('old', '\tsparse\n'), zfs('old'), 'dir: a\n\tpath /a\n'),
    'dir: a\n\tpath /a\n\n',
  )
})

test('removing or changing an option keeps the other options on its line', () => {
  assert.is(
    merge(pveKeyValueConfigFormat, 'bwlimit: default=5,restore=9\n', 'bwlimit: default=5\n', ''),
    'bwlimit: restore=9\n',
  )
  assert.is(merge(pveKeyValueConfigFormat, 'startup: 2,up=30\n', '', 'startup: order=5\n'), 'startup: order=5,up=30\n')
})

test('the bandwidth limit that "survives" implies is added only if none is set, and never replaces one', () => {
  const file = sharedFilesOf(everydayLab).find(({ path }) => path.endsWith('/datacenter.cfg'))!
  const ours = file.entries?.['bwlimit'] ?? ''
  assert.is(ours, 'bwlimit: migration=10240\n')
  for (const [before, after] of [
    ['', ours],
    ['bwlimit: restore=9\n', 'bwlimit: migration=10240,restore=9\n'],
    ['bwlimit: default=500000\n', 'bwlimit: default=500000\n'],
    ['bwlimit: migration=500000\n', 'bwlimit: migration=500000\n'],
  ] as const) {
    assert.equal(findConflictingUnmanagedEntries(file, { text: before, names: new Set() }), [])
    assert.is(merge(pveKeyValueConfigFormat, before, '', ours), after)
    assert.is(merge(pveKeyValueConfigFormat, after, ours, ours), after)
    assert.is(merge(pveKeyValueConfigFormat, after, ours, ''), before)
    const isIntact = (text: string) =>
      haveSameConfigFileEntries(file.own, text, ours, ['bwlimit'], new Map([['bwlimit', [ours]]]))
    assert.equal([isIntact(after), isIntact(before)], [true, before === after])
  }
  assert.is(merge(pveKeyValueConfigFormat, ours, ours, 'bwlimit: default=51200\n'), 'bwlimit: default=51200\n')
})

test('an HA state that an earlier release wrote by default is neither removed nor enforced', () => {
  for (const state of ['started', 'stopped'])
    assert.is(
      merge(pveSectionConfigFormat, `ct: 110\n\tstate ${state}\n`, 'ct: 110\n\tstate started\n', 'ct: 110\n'),
      `ct: 110\n\tstate ${state}\n`,
    )
})

test('a rollback restores a removed storage with its foreign keys, and keeps entries that were added since', () => {
  const [old, fresh, later] = ['zfspool: a\n\tpool a\n\tsparse\n\n', 'dir: b\n\tpath /b\n\n', 'dir: c\n\tpath /c\n\n']
  assert.is(revertSharedFile(pveSectionConfigFormat, fresh + later, old, fresh), old + later)
})

test.run()

/** Runs the host script's awk programs on a guest's NICs, with the deployer's merge in between. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { normalizeGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { revertSharedFile } from '../../../scripts/lib/bundle/entries/merge.ts'
import { hostScriptSectionDeclarations } from '../../../scripts/lib/host-script/parts.ts'
import {
  haveSameConfigFileEntries,
  mergeCoManagedFile,
  type CoManagedFile,
} from '../../../scripts/lib/hosts/state/shared-entries.ts'
import { selectEntryFormat } from '../../../scripts/lib/bundle/entries/pve-formats.ts'
import { createTempFolder } from '../../tools/folders.ts'

const folder = createTempFolder()
mkdirSync(join(folder, 'views'))

const programs = Object.entries(hostScriptSectionDeclarations).flatMap(([name, { file }]) =>
  /^(?:guest|update)-/.test(name) ? [file.text] : [],
)

function runAwk(call: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const input = [...programs, call].join('\n')
  const { status, stdout, stderr } = spawnSync('sh', ['-s'], { cwd: folder, input, encoding: 'utf8' })
  assert.is(status, 0, stderr)
  return stdout
}

const asText = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join('')

function viewOf(lines: readonly string[]): string {
  runAwk('awk -v folder=views "$guest_view" ./110.conf', { '110.conf': asText(lines) })
  const view = readFileSync(join(folder, 'views/110.conf'), 'utf8')
  const nicLines = (text: string) => text.match(/^(?:alias|card|mac)\/.*/gm)
  assert.equal(nicLines(normalizeGuestConfig(asText(lines))), nicLines(view), 'import derives the same lines')
  return view
}

/** Returns the configuration after the "set" command that the host script would run. */
function apply(tool: string, lines: readonly string[], from: string, to: string): readonly string[] {
  const call = `awk -v tool=${tool} "$guest_changes" part=from from part=to to part=now now`
  const [conflicts, ...words] = runAwk(call, { from, to, now: viewOf(lines) })
    .trimEnd()
    .split('\n')
  assert.is(conflicts, 'theirs:|')
  const values = new Map(lines.map((line) => line.split(': ') as [string, string]))
  for (let index = 0; index < words.length; index += 2) {
    const [option = '', value = ''] = words.slice(index)
    if (option === '--delete') for (const key of value.split(',')) values.delete(key)
    else values.set(option.slice(2), value)
  }
  return [...values].map((pair) => pair.join(': ')).toSorted()
}

const own = { by: 'keys', waits: true, goes: ['card/'] } as const
const entriesOf = (lines: readonly string[]) =>
  Object.fromEntries(lines.map((line) => [line.split(':')[0]!, `${line}\n`]))
const nic = (number: number, rest: string) =>
  `net${number}: name=eth${number},hwaddr=BC:24:11:00:00:0${number},bridge=${rest}`
const [a, b] = ['ip=10.20.0.5/24', 'ip=192.0.2.5/24']

type Row = readonly [title: string, before: string[], oldLab: string[], newLab: string[], after: string[]]

// prettier-ignore
const rows: readonly Row[] = [
  ['a NIC that was tagged by hand keeps its tag', [nic(0, `vmbr0,${a},tag=20`)], [`card/vmbr0: ${a}`], [`card/vmbr0: ${b}`], [nic(0, `vmbr0,${b},tag=20`)]],
  ['declaring the VLAN of a manually tagged NIC changes nothing', [nic(0, `vmbr0,${a},tag=20`)], [`card/vmbr0: ${a}`], [`card/vmbr0/20: ${a}`], [nic(0, `vmbr0,${a},tag=20`)]],
  ['declaring another VLAN replaces a manually set tag', [nic(0, `vmbr0,${a},tag=10`)], [`card/vmbr0: ${a}`], [`card/vmbr0/20: ${a}`], [nic(0, `vmbr0,${a},tag=20`)]],
  ['a NIC gets a tag', [nic(0, `vmbr0,${a}`)], [`card/vmbr0: ${a}`], [`card/vmbr0/20: ${a}`], [nic(0, `vmbr0,${a},tag=20`)]],
  ['a NIC loses its tag', [nic(0, 'vmbr0,ip=dhcp,tag=20')], ['card/vmbr0/20: ip=dhcp'], ['card/vmbr0: ip=dhcp'], [nic(0, 'vmbr0,ip=dhcp')]],
  ['an untagged NIC is added beside a tagged one', [nic(0, 'vmbr0,ip=dhcp,tag=20')], ['card/vmbr0/20: ip=dhcp'], ['card/vmbr0/20: ip=dhcp', 'card/vmbr0: ip=dhcp'], [nic(0, 'vmbr0,ip=dhcp,tag=20'), 'net1: name=eth1,bridge=vmbr0,ip=dhcp']],
  ['one of two tags changes', [nic(0, `vmbr0,${b},tag=30`), nic(1, `vmbr0,${a},tag=20`)], [`card/vmbr0/20: ${a}`, `card/vmbr0/30: ${b}`], [`card/vmbr0/20: ${a}`, `card/vmbr0/40: ${b}`], [nic(0, `vmbr0,${b},tag=40`), nic(1, `vmbr0,${a},tag=20`)]],
  ['the untagged NIC is removed', [nic(0, `vmbr0,${a},tag=20`), nic(1, `vmbr0,${b}`)], [`card/vmbr0: ${b}`, `card/vmbr0/20: ${a}`], [`card/vmbr0/20: ${a}`], [nic(0, `vmbr0,${a},tag=20`)]],
  ['a NIC that the lab does not name stays', [nic(0, `vmbr0,${b}`), nic(1, `vmbr0,${a},tag=20`)], [`card/vmbr0/20: ${a}`], [`card/vmbr0/30: ${a}`], [nic(0, `vmbr0,${b}`), nic(1, `vmbr0,${a},tag=30`)]],
  ['a container gets a fixed MAC address', [nic(0, `vmbr0,${a},tag=20`)], [`card/vmbr0/20: ${a}`], [`card/vmbr0/20: ${a}`, 'mac/vmbr0/20: BC:24:11:00:00:99'], [nic(0, `vmbr0,${a},tag=20`).replace(':00,', ':99,')]],
  ['a VM gets DHCP, a tag and a MAC address', [`ipconfig0: ${a}`, 'net0: e1000=BC:24:11:00:00:00,bridge=vmbr0'], [`card/vmbr0: ${a}`], ['card/vmbr0/20: ip=dhcp', 'mac/vmbr0/20: BC:24:11:00:00:99'], ['ipconfig0: ip=dhcp', 'net0: e1000=BC:24:11:00:00:99,bridge=vmbr0,tag=20']],
]

for (const [title, before, oldLab, newLab, after] of rows) {
  test(`${title}, and a rollback undoes that`, () => {
    const tool = before[0]?.startsWith('ipconfig') === true ? 'qm' : 'pct'
    const file = { own, entries: entriesOf(newLab) } as unknown as CoManagedFile
    const merge = (text: string, deployed: readonly string[]) => {
      const previous = new Map(Object.entries(entriesOf(deployed)).map(([name, line]) => [name, [line]]))
      return mergeCoManagedFile(file, { text, names: new Set(previous.keys()), previous }).toString()
    }
    const [old, merged] = [viewOf(before), merge(viewOf(before), oldLab)]
    assert.equal(apply(tool, before, old, merged), after)
    const names = Object.keys(entriesOf([...oldLab, ...newLab]))
    assert.ok(haveSameConfigFileEntries(own, viewOf(after), merged, names, new Map()), 'no other writer is blamed')
    assert.is(merge(viewOf(after), newLab), viewOf(after), 'the next run has nothing to do')
    const sorted = (lines: readonly string[]) => lines.map((line) => line.split(',').toSorted())
    assert.equal(sorted(apply(tool, after, merged, old)), sorted(before), 'the rollback of the step')
    if (tool === 'qm') return
    const reverted = revertSharedFile(selectEntryFormat(own), viewOf(after), old, merged)
    const withoutMac = (lines: readonly string[]) => sorted(lines.map((line) => line.replace(/,hwaddr=[^,]*/, '')))
    const restored = apply(tool, after, viewOf(after), reverted)
    const normalize = after.length < before.length ? withoutMac : sorted
    assert.equal(normalize(restored), normalize(before), 'the rollback of the run')
  })
}

test.run()

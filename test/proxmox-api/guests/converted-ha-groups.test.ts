/**
 * A cluster that was upgraded from Proxmox VE 8, which placed guests with HA groups. Version 9 has converted the groups
 * to rules.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import {
  findConflictingUnmanagedEntries,
  mergeCoManagedFile,
  isCoManagedFile,
} from '../../../scripts/lib/hosts/state/shared-entries.ts'
import { withLabValue } from '../../renderers/with-lab-value.ts'
import { loadTestLab } from '../../renderers/lab-folder.ts'

const office = withLabValue(await loadTestLab('office'), ['services', 'proxmox', 'version'], 9)
const files = renderLab(office, renderers, {}).rendering.hosts['rack1']?.parts.flatMap((part) => part.files) ?? []
const rules = files.filter(isCoManagedFile).find(({ path }) => path === '/etc/pve/ha/rules.cfg')!

const rule = (id: string, resources: string) =>
  `node-affinity: ${id}\n\tcomment Generated from HA group 'disks'.\n\tnodes rack1,rack2:2\n\tresources ${resources}\n\tstrict 1\n\n`
const live = (text: string) => ({ text, names: new Set<string>() })

test('a rule converted from an HA group is removed when the lab places its guests, so that no guest has two rules', () => {
  const there = live(rule('ha-group-disks', 'ct:110') + rule('ha-group-others', 'vm:300'))
  assert.equal(findConflictingUnmanagedEntries(rules, there), [])
  const text = mergeCoManagedFile(rules, there).toString()
  assert.equal(text.match(/(?<=node-affinity: ).*/g)?.toSorted(), ['disks', 'ha-group-others'])
  assert.is(text.match(/ct:110/g)?.length, 1)
})

test('a converted rule that also places other guests is reported as a conflict', () => {
  assert.equal(findConflictingUnmanagedEntries(rules, live(rule('ha-group-disks', 'ct:110,vm:300'))), [
    'ha-group-disks',
  ])
})

test("unmanaged HA rules stay when quorate's rules are removed", () => {
  const there = rule('ha-group-disks', 'ct:110')
  assert.is(mergeCoManagedFile(rules, live(there), 'remove').toString(), there)
})

test.run()

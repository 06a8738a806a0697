/** Each broken lab gets one kind of problem, which ends when its help is followed. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../settings/state.ts'
import { buildSmallLab, listLabProblems } from './small-lab.ts'
import { addGuest } from './small-lab-patches.ts'
import { mistakesAndFixes } from './mistakes-and-fixes.ts'
import { moreMistakesAndFixes } from './more-mistakes-and-fixes.ts'
import { proxmoxRemovalsAndFixes } from './proxmox-removals-and-fixes.ts'
import { removalsAndFixes } from './removals-and-fixes.ts'
import { upsMistakesAndFixes } from './ups/mistakes-and-fixes.ts'

/** The watchdog's warning comes with HA, and has tests of its own. */
function check(...patches: readonly string[]) {
  return listLabProblems(buildSmallLab(...patches)).filter(({ rule }) => rule !== 'ha-arms-watchdog')
}

for (const [problem, lab, help, ...fixes] of [
  ...mistakesAndFixes,
  ...moreMistakesAndFixes,
  ...removalsAndFixes,
  ...proxmoxRemovalsAndFixes,
  ...upsMistakesAndFixes,
]) {
  test(`${problem}: ${help}`, () => {
    const found = check(...lab)
    assert.equal(
      found.map(({ severity, rule }) => `${severity} ${rule}`),
      [problem],
      found.map(({ message }) => message).join('\n'),
    )
    assert.match(found[0]!.help, help)
    for (const fix of fixes.map((each) => [each].flat())) {
      assert.equal(check(...lab, ...fix), [], fix.join('\n'))
      requireValidLabState(buildSmallLab(...lab, ...fix))
    }
  })
}

test('a node disk that two guests use is reported for both, until one entry is removed', () => {
  const create = 'create: { clone: 9000, nodeDisks: { scsi1: { device: /dev/disk/by-id/ata-one } } }'
  const lab = [addGuest('nas', 1, 'n1', create), addGuest('db', 2, 'n1', create)]
  assert.equal(
    check(...lab).map(({ help }) => help),
    Array(2).fill('remove one of the two entries'),
  )
  assert.equal(check(...lab, 'guests/db.yaml: { create: { nodeDisks: null } }'), [])
})

test.run()

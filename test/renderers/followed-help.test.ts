/** Each broken lab gets one kind of problem, which ends when its help is followed. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireValidLabState } from '../keys/state.ts'
import { buildSmallLab, listLabProblems } from './small-lab.ts'
import { mistakesAndFixes } from './mistakes-and-fixes.ts'
import { moreMistakesAndFixes } from './more-mistakes-and-fixes.ts'
import { removalsAndFixes } from './removals-and-fixes.ts'

/** The watchdog's warning comes with HA, and has tests of its own. */
function check(...patches: readonly string[]) {
  return listLabProblems(buildSmallLab(...patches)).filter(({ rule }) => rule !== 'ha-arms-watchdog')
}

for (const [problem, lab, help, ...fixes] of [...mistakesAndFixes, ...moreMistakesAndFixes, ...removalsAndFixes]) {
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

test.run()

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { unifiedDiff } from '../../scripts/lib/bundle/diff.ts'
import type { ManualFileEditDiff } from '../../scripts/lib/deployment/state/manual-edits.ts'
import { formatManualFileEditDiff } from '../../scripts/lib/review/text/manual-edit-text.ts'

const shown = (from: ManualFileEditDiff['from'], hunks: string | null) =>
  formatManualFileEditDiff({ host: 'n1', path: '/etc/a', kind: 'edited', from, hunks, why: null }).split('\n').slice(2)

test('"-" is what is on the host and "+" what would be written, as in a plan', () => {
  const wanted = 'a\n-b\nc\nd\n'
  for (const there of ['a\n+x\ny\nc\n', 'a\n-b\nc\nd', 'z\r+y\na\n-b\nc\nd\n', ''])
    assert.equal(shown('wanted', unifiedDiff(wanted, there, 3)), shown('deployed', unifiedDiff(there, wanted, 3)))
})

test.run()

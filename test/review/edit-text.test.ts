import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hunksBetween } from '../../scripts/lib/bundle/diff.ts'
import type { Edit } from '../../scripts/lib/deployment/state/edits.ts'
import { editText } from '../../scripts/lib/review/text/edit-text.ts'

const shown = (from: Edit['from'], hunks: string | null) =>
  editText({ host: 'n1', path: '/etc/a', kind: 'edited', from, hunks, why: null }).split('\n').slice(2)

test('"-" is what is on the host and "+" what would be written, as in a plan', () => {
  const wanted = 'a\n-b\nc\nd\n'
  for (const there of ['a\n+x\ny\nc\n', 'a\n-b\nc\nd', 'z\r+y\na\n-b\nc\nd\n', ''])
    assert.equal(shown('wanted', hunksBetween(wanted, there, 3)), shown('deployed', hunksBetween(there, wanted, 3)))
})

test.run()

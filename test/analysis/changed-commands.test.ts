/** What the review says if a commit changes an item's commands. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { everydayLab, reviewEdit } from '../review/everyday-lab.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'

const app = (keys: Json) => ({ 'services/custom.yaml': { app: keys } })
const tests = (word: string, title = 'it works') => [{ title, run: ['app', word] }]
const before = applyMergePatch(everydayLab, {
  ...app({
    hosts: ['pve1', 'pve2'],
    layer: 'monitoring',
    files: ['/etc/app'],
    onChange: [{ run: ['app', 'up'] }],
    probe: tests('old'),
  }),
  'files/all/etc/app': 'one\n',
})
const review = (edit: LabValues, base = before) =>
  reviewCommentBody(reviewEdit(base, applyMergePatch(base, edit)), null)
const newAction = app({ onChange: [{ run: ['app', 'up', 'a b'] }] })

test('a changed action is a step that shows the command, whether or not the item has files', () => {
  const short = applyMergePatch(before, { ...app({ files: null, packages: ['app'] }), 'files/all/etc/app': null })
  for (const comment of [review(newAction), review(newAction, short)]) {
    assert.match(comment, /^### ✅[^]*app up \S*a b/m)
    assert.not.match(comment, 'does not run')
  }
  assert.match(review(newAction), 'onChange changed')
})

test('a changed check or probe without a step gets a warning that shows it', () => {
  assert.match(review(app({ check: tests('new') })), /⚠️ The changed check .*`app new`/)
  assert.match(review(app({ probe: tests('new') })), /⚠️ The changed probe .*only a warning.*`app new`/)
})

test('the warning names only the hosts without a step', () => {
  const edit = { ...app({ check: tests('new') }), 'files/pve1/etc/app': 'two\n' }
  assert.match(review(edit), 'does not run on pve2 until')
})

test('a title, a time limit and an action for the removal are routine', () => {
  const edit = app({ probe: tests('old', 'it runs'), maxSeconds: 30, onRemove: [{ run: ['app', 'down'] }] })
  assert.match(review(edit), /^### ✅/m)
})

test.run()

/** Where the steps of applications go in a rollout and in its rollback. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listActions, listWaves, planSketches, planSketchRollback } from './application-labs.ts'

const two = { apps: { blog: {}, wiki: {} } }

test('the shared part comes before the applications and goes after them, each in a wave of its own', () => {
  const added = ['apps@n1', 'apps.blog@n1', 'apps.wiki@n1']
  const removed = ['apps.blog@n1', 'apps.wiki@n1', 'apps@n1']
  assert.equal(listWaves(planSketches({}, two)), added)
  assert.equal(listWaves(planSketchRollback({}, two)), removed)
  assert.equal(listWaves(planSketches(two, {})), removed)
  assert.equal(listWaves(planSketchRollback(two, {})), added)
})

test('a removal stops the project, but the rollback of a first deployment repeats its action', () => {
  const wiki = { apps: { wiki: {} } }
  assert.equal(listActions(planSketches(wiki, {})), ['quorate-app down wiki wiki'])
  assert.equal(listActions(planSketchRollback({}, wiki)), ['quorate-app up wiki'])
  assert.equal(listActions(planSketchRollback(wiki, {})), ['quorate-app up wiki'])
})

test('removing one file keeps the application running', () => {
  const withFile = { apps: { wiki: { files: { 'notes.txt': 'text\n' } } } }
  assert.equal(listActions(planSketches(withFile, { apps: { wiki: {} } })), ['quorate-app up wiki'])
})

test('an application on several hosts changes on one of them first', () => {
  const hosts = ['n1', 'n2', 'n3']
  const [old, next] = [{ apps: { wiki: { hosts } } }, { apps: { wiki: { hosts, web: { image: 'example/web:2.0' } } } }]
  const rollout = planSketches(old, next)
  assert.equal(listWaves(rollout), ['apps.wiki@n1', 'apps.wiki@n2 apps.wiki@n3'])
  assert.match(rollout.waves[0]![0]!.because.join(), 'if it fails there, n2, n3 are left unchanged')
  assert.equal(listWaves(planSketches(old, next, { last: ['n1'] }))[0], 'apps.wiki@n2')
})

test.run()

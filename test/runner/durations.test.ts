import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { suiteWithFolder } from '../tools/folders.ts'
import {
  divideIntoParts,
  groupIntoBatches,
  readDurations,
  readSlowDurations,
  saveDurations,
  saveSlowDurations,
} from './durations.ts'

const test = suiteWithFolder('durations')

test('saving keeps the entries of files that did not run or skipped a test, but not of deleted files', ({ folder }) => {
  const path = join(folder, 'durations.json')
  const [ran, skipped, other] = ['runner/run.test.ts', 'runner/resume.test.ts', 'runner/suites.test.ts']
  writeFileSync(path, JSON.stringify({ [ran]: [9, 9], [skipped]: [9, 9], [other]: [9, 9], 'deleted.test.ts': [9, 9] }))
  const result = { file: ran, cpu: 1.04, wall: 2.5, passed: 1, failed: 0, skipped: 0 }
  saveDurations([result, { ...result, file: skipped, skipped: 1 }], path)
  assert.equal(readDurations(path), { [ran]: [1, 2.5], [skipped]: [9, 9], [other]: [9, 9] })
})

test('the times of a slow suite are added to those of the others', ({ folder }) => {
  const path = join(folder, 'slow-durations.json')
  writeFileSync(path, JSON.stringify({ 'proxmox/life.test.ts': 9, 'docs/commands.test.ts': 9, 'deleted.test.ts': 9 }))
  saveSlowDurations({ 'proxmox/life.test.ts': 1800 }, path)
  assert.equal(readSlowDurations(path), { 'docs/commands.test.ts': 9, 'proxmox/life.test.ts': 1800 })
})

test('parts take about equally long, and each file is in one part', () => {
  assert.equal(divideIntoParts(['1', '2', '3', '4', '10'], 2, Number), [['10'], ['1', '2', '3', '4']])
})

test('batches hold neighbouring files, and each file is in one batch', () => {
  const batches = groupIntoBatches(['10', '15', '60', '0', '5', '6'], 2, Number)
  assert.equal(batches, [['10', '15'], ['60'], ['0', '5', '6']])
})

test.run()

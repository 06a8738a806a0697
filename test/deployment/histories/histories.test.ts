/** Written histories of a lab on simulated hosts. After every run, invariants.ts and recovery.ts must hold. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { ClusterState } from './cluster-state.ts'
import { anyFault, everydayArbitraries, removeGuest } from './commands.ts'
import { destructionArbitraries } from './destruction.ts'
import { findLosses, findViolations, type ObservedRun } from './invariants.ts'
import { initialLab } from './lab-model.ts'
import { findFalseReports, type ReportedRun } from './report.ts'
import { revertExceptions } from './reverts.ts'
import { listCommandNames, runWrittenHistory, type HistoryCounts } from './run-histories.ts'
import { changeSite, deployWithExit } from './services.ts'
import { writtenHistories } from './written-histories.ts'

const counts: HistoryCounts = new Map()

for (const [story, commands] of Object.entries(writtenHistories))
  test(`every run reports the true state, loses nothing, and gives advice that works, if ${story}`, () =>
    runWrittenHistory(commands, counts))

test('the written histories reach every everyday command, every fault, and the exit codes 0, 3 and 4', async () => {
  const reached = (group: string) => [...(counts.get(group)?.keys() ?? [])].toSorted()
  const distinct = (names: readonly string[]) => [...new Set(names)].toSorted()
  assert.equal(reached('commands'), await listCommandNames([...everydayArbitraries, ...destructionArbitraries]))
  const faults = await fc.sample(anyFault, { numRuns: 1000 })
  assert.equal(reached('faults'), distinct(faults.flatMap((fault) => fault?.how ?? [])))
  assert.equal(reached('exit codes'), ['exit 0', 'exit 3', 'exit 4', 'killed'])
})

test('a run that takes a site down is rolled back, and the site works again', () =>
  runWrittenHistory([changeSite("mistype the backend's port"), deployWithExit(3)]))

test('the manual names exactly the reverts that may fail', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/repair/failed-deployment.md'), 'utf8')
  const list = /^The revert of a deployed commit .*\n\n((?:- .*\n)+)/m.exec(page)?.[1] ?? ''
  assert.equal(
    list.match(/(?<=^- \*\*)[^*]+/gm),
    revertExceptions.map(({ name }) => name),
  )
})

test('a written history fails if one of its commands is not possible', async () => {
  const failure = await runWrittenHistory([removeGuest(130)]).then(() => '', String)
  assert.match(failure, 'removeGuest(130) is not possible here')
})

test('after a killed run, exit 3 may leave a file as it was before either run, but in no other state', () => {
  const state = (text: string) => ({
    guests: new Map(),
    backups: {},
    finalBackups: [],
    files: { 'pve1:/etc/motd': text },
  })
  const run = { outcome: { exit: 3 }, lab: initialLab, printed: '', wasAlone: false } as ObservedRun
  const countViolations = (text: string) =>
    findViolations({ ...run, beforeKilledRun: state('old'), before: state('unconfirmed'), after: state(text) }).length
  assert.equal(['old', 'unconfirmed', 'other'].map(countViolations), [0, 0, 1])
})

test('a guest may disappear only with its key, and its data only into a protected backup or with a waiver', () => {
  const guest = { volumes: { 'fast:vm-110-disk-0': 'data' } }
  const before = {
    guests: new Map([[110, guest]]),
    backups: {},
    finalBackups: [],
    files: {},
  } as unknown as ClusterState
  const countLosses = (finalBackups: string[], doomed: [110, boolean][]) =>
    findLosses(before, { ...before, guests: new Map(), finalBackups }, new Map(doomed)).length

  assert.is(countLosses(['#volume rootfs data\n'], [[110, true]]), 0)
  assert.is(countLosses([], [[110, false]]), 0)
  assert.is(countLosses(['#volume rootfs data\n'], []), 1)
  assert.is(countLosses(['#volume rootfs dat\n'], [[110, true]]), 1)
})

test('a report must name a guest that has been destroyed, and no other', () => {
  const state = (vmids: number[]) => ({ guests: new Map(vmids.map((vmid) => [vmid, {}])) })
  const result = 'destroyed; it has no final backup'
  const operations = [{ kind: 'destroy-guest', subject: 'wiki', outcome: 'done', result }]
  const reported = { operations, destroyed: { wiki: { vmid: 110 } } }
  const countFaults = (remaining: number[], report: object) => {
    const outcome = { exit: 0, failure: null, hosts: {}, steps: [], ...report }
    const run = { outcome, before: state([110]), after: state(remaining), wasAlone: true, unreported: new Set() }
    return findFalseReports(run as unknown as ReportedRun).length
  }

  assert.equal([countFaults([], reported), countFaults([110], {})], [0, 0])
  assert.equal([countFaults([], {}), countFaults([110], reported), countFaults([], { operations })], [1, 1, 2])
})

test.run()

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { readDurations, sumSeconds, type Durations } from './durations.ts'
import { longFiles } from './long-files.ts'
import {
  alwaysQuick,
  estimateSlowSeconds,
  listBareFiles,
  listLongSuiteFiles,
  listSuiteFiles,
  neverQuick,
  oneNodeFiles,
  suiteOf,
} from './suites.ts'

const all = readSourceTree('test', /\.test\.ts$/).map(({ path }) => path.slice('test/'.length))
const durations = readDurations()
const allTaking = (seconds: number): Durations => Object.fromEntries(all.map((file) => [file, [seconds, seconds]]))

test('every test file belongs to exactly one suite', () => {
  const suites = ['quick', 'rest', 'long', 'vm', 'benchmarks', 'proxmox', 'workflows'] as const
  assert.equal(suites.flatMap((suite) => listSuiteFiles([suite], durations)).toSorted(), all.toSorted())
})

test('every name in a list of files exists', () => {
  const missing = [
    ...[...alwaysQuick, ...longFiles].filter((file) => !all.includes(file)),
    ...neverQuick.filter((start) => !all.some((file) => file.startsWith(start))),
    ...oneNodeFiles.filter((file) => !all.includes(`proxmox/${file}`)),
  ]
  assert.equal(missing, [])
})

test('no duration takes a file out of CI, or a chosen deployment out of npm test', () => {
  assert.equal(listSuiteFiles(['quick', 'rest'], allTaking(9999)), listSuiteFiles(['quick', 'rest'], allTaking(0)))
  assert.equal(listSuiteFiles(['quick'], allTaking(9999)), alwaysQuick.toSorted())
})

test('npm test runs a new file, unless it boots machines or needs the registry', () => {
  const suites = ['new', 'rehearsal/machines/new', 'package/new'].map((name) => suiteOf(`${name}.test.ts`, durations))
  assert.equal(suites, ['quick', 'rest', 'rest'])
})

test('npm test leaves out a file that needs root or a daemon, however cheap it is', () => {
  const files = ['host-script/as-host.test.ts', 'renderers/services/dnsmasq-options.test.ts']
  assert.equal(
    files.map((file) => all.includes(file) && suiteOf(file, allTaking(0))),
    ['rest', 'rest'],
  )
})

test('the files of npm test take at most 420 CPU seconds, which is five minutes with the static checks', () => {
  const seconds = sumSeconds(listSuiteFiles(['quick'], durations), (file) => durations[file]?.[0] ?? 0)
  assert.ok(seconds <= 420, `they take ${Math.round(seconds)}: lower quickLimit in test/runner/suites.ts`)
})

test('test:long runs the long files and those with more cases, and does not repeat the others', () => {
  const files = listLongSuiteFiles(durations)
  // They have a sample of cases, a random seed, and a helper that checks more.
  const expected = [
    ...longFiles,
    'rollout/simulator.test.ts',
    'definition/ip-address.test.ts',
    'deploy/without.test.ts',
  ]
  const repeated = ['runner/summary.test.ts', 'docs/pages.test.ts', 'proxmox/life.test.ts']
  assert.equal(
    [expected.filter((file) => !files.includes(file)), repeated.filter((file) => files.includes(file))],
    [[], []],
  )
})

test('test:proxmox has no benchmarks', () => {
  const names = ['command-times', 'container-time'].map((name) => `proxmox/benchmarks/${name}.test.ts`)
  assert.equal(listSuiteFiles(['benchmarks'], durations), names)
})

test('a slow suite is divided by its own times, and files that run in pairs count half', () => {
  const slow = { 'proxmox/life.test.ts': 1800, 'proxmox/realms.test.ts': 100, 'rollout/simulator.test.ts': 90 }
  const estimates = Object.keys(slow).map((file) => estimateSlowSeconds(file, slow, allTaking(1)))
  assert.equal(estimates, [1800, 50, 90])
})

test('the search in .ci/bare still finds the tests that start programs', () => {
  const listed = execFileSync(join(repositoryRoot, '.ci/bare'), ['--list'], { encoding: 'utf8' }).trim().split('\n')
  const expected = ['demo/demo.test.ts', 'launcher/launcher.test.ts', 'docs/commands.test.ts']
  assert.equal(
    [expected.filter((file) => !listed.includes(file)), listed.filter((file) => !all.includes(file))],
    [[], []],
  )
  assert.ok(listed.length >= 75, `it finds only ${listed.length} files`)
})

test('CI runs no long file on the bare machine', () => {
  const suites = new Set(listBareFiles().map((file) => suiteOf(file, durations)))
  assert.equal([...suites].toSorted(), ['quick', 'rest'])
})

test.run()

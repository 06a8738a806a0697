/** Decides which suite a test file belongs to. Paths are relative to test/. */
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Durations, SlowDurations } from './durations.ts'
import { longFiles } from './long-files.ts'
import { readTestSources } from './test-sources.ts'

/** "quick" is `npm test`, and `.ci/run` adds "rest". Every suite but "quick" runs with `npm run test:NAME`. */
export type SuiteName = 'quick' | 'rest' | 'long' | 'vm' | 'benchmarks' | 'proxmox' | 'workflows'

/** The suites that have a folder of their own, and need the whole machine. The first folder that fits counts. */
export const exclusiveSuites = new Map<SuiteName, string>([
  ['vm', 'vm/'],
  ['benchmarks', 'proxmox/benchmarks/'],
  ['proxmox', 'proxmox/'],
  ['workflows', 'workflows/act/'],
])

/**
 * The files of test/proxmox that run two at a time, because one node keeps only one core busy. The other files with one
 * node follow the manual, or look for leftovers on the whole machine.
 */
export const oneNodeFiles: readonly string[] = [
  'advice',
  'backup-server',
  'broken-services',
  'ceph-storage',
  'faults',
  'final-backup',
  'final-backup-server',
  'guest-access',
  'guest-changes',
  'guest-dependencies',
  'guest-disks',
  'guest-hardware',
  'guest-import',
  'guest-names',
  'guest-networks',
  'guest-options',
  'guest-needs',
  'guest-sources',
  'major-upgrade',
  'merge-loop',
  'month',
  'node-checks',
  'option-table',
  'other-guests',
  'published-guest',
  'realms',
  'restore-test',
  'unapplied-changes',
  'revert-destruction',
  'spared-guests',
  'status',
  'storage-options',
  'users',
  'web-certificate',
].map((name) => `${name}.test.ts`)

export const testFolder = join(import.meta.dirname, '..')

export const bareScript = join(testFolder, '../.ci/bare')

/** The deployments that `npm test` runs whatever they cost. */
export const alwaysQuick: readonly string[] = [
  'demo/demo.test.ts',
  'deployment/histories/histories.test.ts',
  // How far the options reach that lift a guard.
  'guards/exceptions.test.ts',
  'guards/exceptions-on-hosts.test.ts',
  // Outdated clones and other branches.
  'deploy/destruction/outdated-clone.test.ts',
  // The quorum gate.
  'deploy/without.test.ts',
  // The same gate for a destruction, and its report.
  'deploy/destruction/last-member.test.ts',
  // No disk is deleted before the final backup is durable.
  'deploy/destruction/durable-backup.test.ts',
  // A guest is backed up until it is destroyed.
  'deploy/destruction/keeps-backups.test.ts',
  // A revert after the guest's disks and storages have changed.
  'deploy/destruction/changed-revert.test.ts',
  // The reports of operations are true.
  'deploy/operation-reports/one-host.test.ts',
  // Lockouts, and their rollback by the timer.
  'engine/verify-ssh-access.test.ts',
]

/** The beginnings of paths that `npm test` leaves out however little they cost. */
export const neverQuick: readonly string[] = [
  // They boot machines, or need the npm registry.
  'rehearsal/machines/',
  'package/',
  // It would fail after every move of a guard.
  'guards/table.test.ts',
]

/** `npm test` runs the other files up to these durations, and those that have not been measured yet. */
const quickLimit = { cpu: 2.0, wall: 20 }

export const bootsMachines = (file: string) => file.startsWith('rehearsal/machines/')

export function suiteOf(file: string, durations: Durations): SuiteName {
  for (const [suite, folder] of exclusiveSuites) if (file.startsWith(folder)) return suite
  if (longFiles.includes(file)) return 'long'
  if (alwaysQuick.includes(file)) return 'quick'
  if (neverQuick.some((start) => file.startsWith(start))) return 'rest'
  const [cpu, wall] = durations[file] ?? [0, 0]
  return cpu > quickLimit.cpu || wall > quickLimit.wall || canSkipTests(file) ? 'rest' : 'quick'
}

/**
 * Whether the file, or a module that it imports directly, skips tests. Such a file needs root or an optional program, so
 * its duration and its result depend on the machine.
 */
function canSkipTests(file: string): boolean {
  const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '')
  const path = join(testFolder, file)
  const source = read(path)
  const imported = [...source.matchAll(/ from '(\.[^']+)'$/gm)].map(([, name = '']) => join(dirname(path), name))
  const helpers = imported.filter((helper) => helper.startsWith(testFolder)).map(read)
  return [source, ...helpers].some((text) => /\w\.skip\b/.test(text))
}

export function listSuiteFiles(suites: readonly SuiteName[], durations: Durations): readonly string[] {
  return readdirSync(testFolder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts') && suites.includes(suiteOf(file, durations)))
    .toSorted()
}

/** What `npm run test:long` runs: the long files, and the ordinary files that have more cases than `.ci/run` tries. */
export function listLongSuiteFiles(durations: Durations): readonly string[] {
  const sources = readTestSources(join(testFolder, '..'))
  const files = listSuiteFiles(['quick', 'rest', 'long'], durations)
  return files.filter((file) => longFiles.includes(file) || sources.hasMoreCases(`test/${file}`))
}

/** The files that `.ci/run` passes to .ci/bare, which runs them one after another. A long file would delay the whole run. */
export const listBareFiles = (): readonly string[] =>
  execFileSync(bareScript, ['--list'], { encoding: 'utf8' })
    .trim()
    .split('\n')
    .filter((file) => !longFiles.includes(file))

/** Returns wall-clock seconds. A file that has not been measured is assumed to be average for its kind. */
export const estimateSeconds = (file: string, durations: Durations) =>
  durations[file]?.[1] ?? (bootsMachines(file) ? 600 : longFiles.includes(file) ? 200 : 2)

/** Returns the wall-clock seconds that a file adds to its slow suite. */
export function estimateSlowSeconds(file: string, slow: SlowDurations, durations: Durations): number {
  const isExclusive = [...exclusiveSuites.values()].some((folder) => file.startsWith(folder))
  const seconds = slow[file] ?? durations[file]?.[1] ?? (isExclusive ? 600 : estimateSeconds(file, durations))
  const isPaired = oneNodeFiles.some((name) => file === `proxmox/${name}`)
  return isPaired ? seconds / 2 : seconds
}

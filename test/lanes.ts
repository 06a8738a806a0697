/**
 * Runs the test files, several runs of run.ts side by side: of the twin's, whose machines mostly wait for each other, three at a time and each in a run
 * of its own; beside them all others, which may wait for a processor. Their simulated hosts live faster than the clock, and bear being held up.
 *
 *   node test/ts.js test/lanes.ts [--long] [--part N/ALL] [--bare] [--no-skips] [--costs FILE]
 *
 * Without --long those are left out that take longest and that few changes concern; with it all are run, with every case that some of them try only a
 * few of otherwise. --part: of as many parts as there are machines for it, the one with this number. --bare: also what .ci/bare does, and what takes
 * long and passed there whole is not run again. --costs: writes what every file cost there.
 * What a run prints comes when it is over, and at the end what failed and what the dearest files cost. The last line is the sum: "N passed, N failed, N skipped".
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { availableParallelism, setPriority } from 'node:os'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { freshBuild } from '../scripts/build/build.js'
import { failuresIn } from './failed-tests.ts'
import { costLine, costsIn, dearest, type FileCost } from './file-cost.ts'
import { typescript } from './tools/typescript.ts'

const { values: options } = parseArgs({
  options: {
    long: { type: 'boolean', default: false },
    bare: { type: 'boolean', default: false },
    'no-skips': { type: 'boolean', default: false },
    costs: { type: 'string' },
    part: { type: 'string', default: '1/1' },
  },
})
const words = options['no-skips'] ? ['--no-skips'] : []
const env = options.long ? { ...process.env, QUORATE_EVERY_CASE: '1' } : process.env
// Every Node.js reads these certificates before it starts, which takes longer than the start. Only npm needs them, in the tests of the package.
const { NODE_EXTRA_CA_CERTS: _certificates, ...offline } = env
const [part = 1, parts = 1] = options.part.split('/').map(Number)
const bare = join(import.meta.dirname, '../.ci/bare')
const run = join(import.meta.dirname, 'run.ts')

/** Too slow for every change. Run them after a change to what they cover, and before a release. */
const long: readonly string[] = [
  'bench/bench',
  'deployment/faults/accidents',
  'deployment/faults/every-message',
  'deployment/cluster/forming-kills',
  'deployment/cluster/replace-kills',
  'deployment/guests/new-guest',
  'deployment/run/three-hundred',
  'deployment/step/disarm',
  'keys/every-deployed',
  'support/support',
  'twin/machines/broken-line',
  'twin/machines/corosync-change',
  'twin/machines/each-node',
  'twin/embedded/corosync-change',
  'twin/machines/faults',
  'twin/machines/fourth-node',
  'twin/machines/kept-base-and-wiki',
  'twin/machines/kills-everywhere',
  'twin/machines/kills-one-host',
  'twin/machines/lockstep',
  'twin/machines/lockstep-faults',
  'twin/machines/operated',
  'twin/machines/pvecm',
  'twin/machines/reboot-and-keep',
  'twin/machines/rehearsal',
  'twin/machines/rollbacks',
  'twin/machines/set-up-by-hand',
  'twin/machines/watched',
  'twin/machines/web-edits',
].map((name) => `${name}.test.ts`)

/** Files of the twin, and runs of the others: those that take longest come first, so that the lanes end together. */
const longestFirst = [
  ...['operated', 'broken-line'].map((name) => `twin/machines/${name}.test.ts`),
  'deployment/faults/accidents.test.ts',
  ...['rollbacks', 'kept-base-and-wiki', 'lock-out', 'fresh', 'rehearsal'].map(
    (name) => `twin/machines/${name}.test.ts`,
  ),
  'deployment/faults',
  'others',
  ...['step', 'cluster'].map((room) => `deployment/${room}`),
  'twin',
  'package',
  ...['guests', 'run', 'state'].map((room) => `deployment/${room}`),
  'deployment',
  'deployment/services',
  'deployment/host-script',
  'bench',
  'rollout',
]

interface Outcome {
  readonly counts: readonly number[]
  readonly isWell: boolean
  readonly printed: string
  readonly costs: readonly FileCost[]
}

/** What a program that ends as run.ts does came to. `niceness`: how far it stands back for others, 0 to 19. */
async function outcomeOf(program: string, args: readonly string[], niceness: number): Promise<Outcome> {
  const child = spawn(program, args, {
    env: args.some((word) => word.startsWith('package/')) ? env : offline,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  if (child.pid !== undefined) setPriority(child.pid, niceness)
  let output = ''
  const hear = (chunk: Buffer) => void (output += chunk.toString())
  child.stdout.on('data', hear)
  child.stderr.on('data', hear)
  const [code] = (await once(child, 'close')) as [number | null]
  const { costs, rest } = costsIn(output)
  process.stdout.write(`\n${rest}\n`)
  // Something that a test left open may say a word after the last line.
  const last = [...rest.matchAll(/^(\d+) passed, (\d+) failed, (\d+) skipped$/gm)].at(-1) ?? null
  // A run that came to no count failed, whatever it says.
  const counts = last === null ? [0, 1, 0] : last.slice(1).map(Number)
  return { counts, costs, printed: rest, isWell: code === 0 && last !== null }
}

const runFiles = (files: readonly string[], niceness: number) =>
  outcomeOf(process.execPath, typescript(run, '--costs', ...words, ...files), niceness)

/** By their paths below this folder. Those in vm/ and proxmox/ have commands of their own: `npm run test:vm` and `npm run test:proxmox`. */
const files = readdirSync(import.meta.dirname, { recursive: true, encoding: 'utf8' })
  .filter(
    (name) => name.endsWith('.test.ts') && !/^(vm|proxmox)\//.test(name) && (options.long || !long.includes(name)),
  )
  .toSorted()
  .filter((_name, index) => index % parts === part - 1)
const startsMachines = (file: string) => dirname(file) === 'twin/machines'
const rank = (name: string) => (longestFirst.includes(name) ? longestFirst.indexOf(name) : longestFirst.length)
const inOrder = (names: readonly string[]) => [...new Set(names)].toSorted((a, b) => rank(a) - rank(b))
const ofTheTwin = inOrder(files.filter((file) => startsMachines(file)))
const others = files.filter((file) => !ofTheTwin.includes(file))
const ofTheBare = options.bare ? execFileSync(bare, ['--list'], { encoding: 'utf8' }).split('\n') : []

const machines = pLimit(3)
// One waits while the others work.
const lanes = pLimit(availableParallelism() + 1)

const early = others.filter((file) => !ofTheBare.includes(file))
/** Files of one run load their code once, and copy the same deployed hosts. A long file is one by itself. */
const runOf = (file: string) =>
  long.includes(file)
    ? file
    : ([dirname(file), dirname(dirname(file))].find((folder) => longestFirst.includes(folder)) ?? 'others')
const shares = inOrder(early.map(runOf)).map((name) => early.filter((file) => runOf(file) === name))

/** On this machine only those are not run once more that take long, and of which nothing was skipped on the bare one. No lane has more to do. */
async function runBare(): Promise<readonly Outcome[]> {
  const { counts, ...outcome } = await outcomeOf(bare, ['--costs'], 7)
  const whole = outcome.costs
    .filter(({ skipped, processor }) => skipped === 0 && processor >= 2)
    .map(({ file }) => file)
  const again = others.filter((file) => ofTheBare.includes(file) && !whole.includes(file))
  // Those of the real daemons mostly wait: behind each other with the rest they would end last, on idle processors.
  const ofDaemons = again.filter((file) => file.startsWith('renderers/'))
  const runs = [ofDaemons, again.filter((file) => !ofDaemons.includes(file))].filter(({ length }) => length > 0)
  return [
    { ...outcome, counts: [...counts.slice(0, 2), 0] },
    ...(await Promise.all(runs.map((each) => runFiles(each, 7)))),
  ]
}

const outcomes = (
  await Promise.all([
    // Or the first three would each make a build.
    freshBuild()
      .then(() => machines.map(ofTheTwin, (file) => runFiles([file], 0)))
      .finally(() => (lanes.concurrency += 3)),
    options.bare ? lanes(runBare) : [],
    lanes.map(shares, (share) => runFiles(share, 10)),
  ])
).flat()
const [passed, failed, skipped] = [0, 1, 2].map((at) =>
  outcomes.reduce((sum, { counts }) => sum + (counts[at] ?? 0), 0),
)
for (const { isWell, printed } of outcomes) if (!isWell) process.stdout.write(failuresIn(printed))
const allCosts = outcomes.flatMap(({ costs }) => costs)
if (options.costs !== undefined) writeFileSync(options.costs, allCosts.map(costLine).join(''))
process.stdout.write(dearest(allCosts))
process.stdout.write(`${passed} passed, ${failed} failed, ${skipped} skipped\n`)
process.exitCode = outcomes.length > 0 && outcomes.every(({ isWell }) => isWell) ? 0 : 1

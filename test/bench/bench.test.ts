import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { benchmarkDeployments } from '../../scripts/lib/bench/deploy-times.ts'
import { measurePlanPeakBytes } from '../../scripts/lib/bench/footprint.ts'
import { measureGrowth, measureStepGrowth } from '../../scripts/lib/bench/growth.ts'
import type { BenchReport } from '../../scripts/lib/bench/report.ts'
import { timeTasksRoundRobin, summarizeTimings } from '../../scripts/lib/bench/timing.ts'
import { formatBenchmarkReport } from '../../scripts/lib/review/text/bench-text.ts'
import { runCli } from '../../scripts/quorate.ts'
import { assertContract } from '../contracts/contract.ts'
import { openSshSkipReason } from '../ssh/loopback-sshd.ts'
import { recordingTerminal, plainCliHooks } from '../tools/recording-terminal.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const time = summarizeTimings([100, 300, 200])
const compared = { quorate: time, floor: summarizeTimings([100]), ratio: 2 }
const stages = { check: 1, render: 2, compare: 3, diff: 4, plan: 5 }
const report: BenchReport = {
  format: 1,
  hosts: 3,
  runs: 3,
  machine: { node: 'v20.20.2', cores: 2 },
  hostsReached: {
    unchanged: compared,
    changed: { ...compared, files: 12, soakSeconds: 15 },
    delayed: { ms: 80, unchanged: compared, changed: compared },
    roundTrips: { unchanged: 20, changed: 60, step: 40 },
  },
  preview: { example: stages, cells: stages, oneVpn: stages },
  rollouts: [
    { name: 'the first deployment', hosts: 16, steps: 148, waves: 20, seconds: 136 },
    {
      name: 'one more guest',
      hosts: 17,
      steps: 31,
      waves: 8,
      seconds: 84,
      measuredSeconds: 70.26,
      ansibleSeconds: 30,
      ansibleForksSeconds: 20,
    },
  ],
  growth: { preview: { check: 1.94, plan: 2.2 }, step: null },
  planPeakBytes: 100 * 1024 * 1024,
  footprint: {
    size: { own: 1024 * 1024, dependencies: 2 * 1024 * 1024, packages: 45 },
    starts: { node: summarizeTimings([50]), help: summarizeTimings([100]), check: summarizeTimings([200]) },
  },
  notMeasured: ['how far it is to the moon'],
}

test('timings are summarized as median, fastest and slowest', () => {
  assert.equal(summarizeTimings([5, 1, 3]), { median: 3, fastest: 1, slowest: 5 })
  assert.equal(summarizeTimings([4, 1, 3, 2]), { median: 2.5, fastest: 1, slowest: 4 })
})

test('compared tasks run in alternation, and the warm-up round is not counted', async () => {
  const order: string[] = []
  const work = (name: string) => () => Promise.resolve(void order.push(name))
  const times = await timeTasksRoundRobin({ a: work('a'), b: work('b') }, 2)
  assert.equal(order, ['a', 'b', 'a', 'b', 'a', 'b'])
  assert.equal(Object.keys(times), ['a', 'b'])
})

test('the report shows ratios, and lists the soak time and anything unmeasured separately', () => {
  const text = formatBenchmarkReport(report, 120)
  assert.match(text, /no changes vs\. ssh true +200 ms \(100–300\) +100 ms \(100–100\) +2\.00 ×/)
  assert.match(text, /quorate --help vs\. node -e 0 +100 ms \(100–100\) +50 ms \(50–50\) +2\.00 ×/)
  assert.match(text, /300 hosts in one VPN +1 +2 +3 +4 +5 +15/)
  assert.match(text, /one more guest +17 +31 +8 +84 s +70\.3 s +30\.0 s +20\.0 s/)
  assert.match(text, /the first deployment +16 +148 +20 +136 s +– +– +–/)
  assert.match(text, 'Peak memory of quorate plan on the example lab: 100.0 MiB')
  assert.match(text, 'Time of a preview for twice the hosts: check 1.9 ×, plan 2.2 ×\n')
  assert.match(text, 'so 40 per step')
  assert.match(text, 'Not counted: the 15 s that each step waits')
  assert.match(text, 'Installed size: 3.0 MiB (1.0 MiB for quorate')
  assert.match(text, 'Not measured: how far it is to the moon')
  assertContract('bench', report)
})

test('the report is still printed if no OpenSSH server was available', () => {
  const without = { ...report, hostsReached: null, footprint: { ...report.footprint, size: null } }
  const text = formatBenchmarkReport(without, 120)
  assert.not.match(text, 'no changes')
  assert.match(text, 'Installed size: not reported by npm')
  assertContract('bench', without)
})

test('--hosts with a value that is not an integer is a usage error', async () => {
  const { printed, terminal } = recordingTerminal()
  assert.is(await runCli(['bench', '--hosts', 'three'], terminal, plainCliHooks), 2)
  assert.match(printed.note, '--hosts "three" is not an integer')
})

test('the peak memory of plan does not include the memory of the calling process', async () => {
  const ballast = Buffer.alloc(600 * 1024 * 1024, 1)
  const bytes = await measurePlanPeakBytes(1)
  assert.ok(bytes > 30 * 1024 * 1024 && bytes < ballast.length, `${bytes} bytes`)
})

test('growth is the factor per doubling', async () => {
  const factors = await measureGrowth(10, 2, (size) => Promise.resolve({ linear: size, quadratic: size ** 2 }))
  assert.equal(factors, { linear: 2, quadratic: 4 })
})

const withOpenSsh = testUnlessSkipped(openSshSkipReason, test)

withOpenSsh('the growth of every phase of a step is measured', async () => {
  const step = await measureStepGrowth(1)
  assert.equal(Object.keys(step), ['inspect', 'stage', 'activate', 'confirm', 'rollback'])
  assertContract('bench', { ...report, growth: { preview: {}, step } })
})

withOpenSsh('bench --rollouts fails if its runs fail, and still prints the predictions', () => {
  const folder = createTempFolder()
  writeFileSync(join(folder, 'ssh-keygen'), '#!/bin/sh\nexit 1\n', { mode: 0o755 })
  const args = [join(repositoryRoot, 'scripts/launcher.js'), 'bench', '--rollouts', '--json']
  const env = { ...process.env, PATH: `${folder}:${process.env['PATH']}` }
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8' })
  assert.is(status, 4, stderr)
  assert.match(stderr, 'a timed run failed')
  assert.is((JSON.parse(stdout) as unknown[]).length, 4)
})

const name = 'the benchmark deploys to a real OpenSSH server, and measures round trips and the plain ssh baseline'
if (openSshSkipReason === null) {
  test(name, async () => {
    const hostsReached = await benchmarkDeployments(1, 1, 10, () => {})
    assertContract('bench', { ...report, hostsReached })
    assert.ok((hostsReached?.roundTrips.step ?? 0) > 0)
    assert.ok((hostsReached?.unchanged.floor.median ?? 0) > 0)
  })
} else test.skip(`${name} (${openSshSkipReason})`)

test.run()

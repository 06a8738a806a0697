/**
 * A program for `runTwinProgram`. Gives the same commands to real Ceph and to the test double of the simulated hosts,
 * and compares what quorate reads from their answers.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import * as assert from 'uvu/assert'
import { cephReportCommands, parseCephReport, type CephDaemon } from '../../../../scripts/lib/proxmox/ceph/report.ts'
import type { ProcessResult } from '../../../../scripts/lib/rehearsal/run-process.ts'
import { simulatedProgramsFolder } from '../../../../scripts/lib/simulator/lab.ts'
import { installSimulatedCeph } from '../../../deployment/labs/simulated-ceph.ts'
import { realCephPool } from '../ceph/cluster.ts'
import { realCephAddresses, startOperatedCeph } from '../ceph/operated-ceph.ts'

type RunOnNode = (node: string, argv: readonly string[]) => Promise<Pick<ProcessResult, 'exit' | 'stdout'>>

/** The real cluster needs up to 35 s to notice that a manager has stopped. The double knows at once. */
const settleMs = 120_000

const { folder, nodes, twin, sh, pass } = await startOperatedCeph()
// Ceph calls a placement group degraded only if it has objects.
await sh('pve1', `rados -p ${realCephPool} bench 5 write -b 4096 -t 1 --max-objects 200 --no-cleanup`)

const simulatedRoot = (node: string) => join(folder, 'simulated', node)
installSimulatedCeph(simulatedRoot, {
  monitors: nodes,
  osds: nodes,
  metadataServers: nodes,
  pools: [realCephPool, 'cephfs_data', 'cephfs_metadata'],
  addresses: realCephAddresses,
}).addCheck('MGR_MODULE_DEPENDENCY', { muted: true })
for (const root of nodes.map(simulatedRoot)) {
  writeFileSync(join(root, 'run/sim/lab'), `${join(folder, 'simulated')}\n`)
  mkdirSync(join(root, 'proc'), { recursive: true })
  writeFileSync(join(root, 'proc/uptime'), '10.00 0\n')
}

const onReal: RunOnNode = (node, argv) => twin.machine(node).exec(['timeout', '15', ...argv])
const onDouble: RunOnNode = (node, [program = '', ...args]) => {
  const env = { PATH: '/usr/bin:/bin', QUORATE_ROOT: simulatedRoot(node) }
  const { status, stdout } = spawnSync('sh', [join(simulatedProgramsFolder, program), ...args], { env })
  return Promise.resolve({ exit: status, stdout: stdout.toString() })
}
const ask = (run: RunOnNode, words: string) =>
  run('pve1', ['ceph', '--connect-timeout', '10', ...words.split(' '), '--format', 'json'])

const questions = [
  ...['0 1', '4 5', '0 1 2 3'].map((ids) => `osd ok-to-stop ${ids}`),
  ...['pve1', 'pve3', 'pve1 pve2'].map((names) => `mon ok-to-stop ${names}`),
  ...['pve1', 'pve1 pve2 pve3'].map((names) => `mds ok-to-stop ${names}`),
  'osd ls-tree pve2',
  'osd ls-tree absent',
  'osd pool ls',
]

/** Omits what the double does not imitate: the wording of messages, dynamic ports, and which daemon is active. */
async function observe(run: RunOnNode) {
  const outputs = new Map<string, string>()
  for (const [part, words] of Object.entries(cephReportCommands)) {
    const { exit, stdout } = await ask(run, words.join(' '))
    if (exit !== 0) return { failed: part, exit }
    outputs.set(part, stdout)
  }
  const candidates = nodes.map((host) => ({ host }))
  const report = parseCephReport('pve1', candidates, (part) => outputs.get(part) ?? '')
  const summarize = (daemons: readonly CephDaemon[]) =>
    daemons.map(({ id, node, isUp }) => `${id} on ${node} is ${isUp ? 'up' : 'down'}`).toSorted()
  const answers: Record<string, unknown> = {}
  for (const question of questions) {
    const { exit, stdout } = await ask(run, question)
    const json = stdout.trim() === '' ? null : (JSON.parse(stdout) as { readonly ok_to_stop?: boolean })
    answers[question] = [exit, json?.ok_to_stop ?? json]
  }
  return {
    monitors: [summarize(report.monitors), report.monitors.map(({ endpoints }) => endpoints)],
    osds: [summarize(report.osds), report.osds.map(({ isIn, flags }) => ({ isIn, flags }))],
    managers: summarize(report.managers),
    metadataServers: summarize(report.metadataServers),
    flags: [report.flags, report.groupFlags],
    pools: report.pools,
    status: report.status,
    checks: report.checks.map(({ name, severity, isMuted }) => `${name} ${severity} ${isMuted}`).toSorted(),
    answers,
  }
}

const seen: unknown[] = []

/** Each command is "NODE PROGRAM ARGUMENT…". */
async function compareAfter(title: string, ...commands: readonly string[]) {
  for (const [node = '', ...argv] of commands.map((command) => command.split(' ')))
    for (const run of [onReal, onDouble]) assert.is((await run(node, argv)).exit, 0, argv.join(' '))
  const simulated = await observe(onDouble)
  assert.not.ok(isDeepStrictEqual(simulated, seen.at(-1)), `${title}: the commands had no effect`)
  seen.push(simulated)
  const deadline = Date.now() + settleMs
  let real = await observe(onReal)
  while (!isDeepStrictEqual(real, simulated) && Date.now() < deadline) {
    await sleep(5000)
    real = await observe(onReal)
  }
  assert.equal(simulated, real, `${title}: ${JSON.stringify({ simulated, real })}`)
  process.stderr.write(`the double agrees: ${title}\n`)
}

const otherUnits = ['ceph-osd@5', 'ceph-mgr@pve3', 'ceph-mds@pve3', 'ceph-mon@pve3']
await compareAfter('healthy')
await compareAfter('noout on two OSDs', 'pve1 ceph osd set-group noout osd.4 osd.5')
await compareAfter('noout on a host and the cluster', 'pve1 ceph osd set-group noout pve2', 'pve1 ceph osd set noout')
await compareAfter(
  'one OSD down',
  'pve1 ceph osd unset noout',
  'pve1 ceph osd unset-group noout pve2 osd.0',
  'pve3 systemctl stop ceph-osd@4',
)
await compareAfter('one node down', ...otherUnits.map((unit) => `pve3 systemctl stop ${unit}`))
await compareAfter('no quorum', 'pve2 systemctl stop ceph-mon@pve2')
await compareAfter(
  'recovered',
  'pve2 systemctl start ceph-mon@pve2',
  ...['ceph-osd@4', ...otherUnits].map((unit) => `pve3 systemctl start ${unit}`),
  'pve1 ceph osd unset-group noout osd.4 osd.5',
)
await pass()

/**
 * For programs of `runTwinProgram`. Deploys the test's lab on a twin and returns helpers that run quorate commands
 * against it.
 */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as assert from 'uvu/assert'
import { deployRehearsalBaseline, afterAllSteps } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { startRehearsalSampler } from '../../../../scripts/lib/rehearsal/sampling/samplers.ts'
import { buildRehearsalNetworkTopology } from '../../../../scripts/lib/rehearsal/machines/topology.ts'
import { withFailingProbe } from '../../../deployment/labs/small-lab.ts'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import { applyLabEdit, type LabEdit } from '../../edited-lab.ts'
import { simulatedProgramsFolder } from '../../../../scripts/lib/simulator/lab.ts'
import { openTestTwin, type TestTwin, type TwinProgramInput } from './test-twin.ts'
import installGuestPrograms from './install-guest-programs.sh'

const launcher = join(repositoryRoot, 'scripts/launcher.js')

/** Runs a shell script in the deployer's network namespace, which is connected only to the twin. */
export async function local(script: string): Promise<string> {
  return (await promisify(execFile)('/bin/sh', ['-ec', script])).stdout.trim()
}

/** `prepare` is called while the machines are still off. */
export async function startOperatedTwin(prepare?: (stage: TestTwin) => Promise<void>) {
  const stage = await openTestTwin()
  const { context, folder } = stage
  const { twin, nodes, groups } = context
  const order = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
  const lab = join(folder, 'repository/lab')
  cpSync(join(repositoryRoot, order.lab), lab, { recursive: true })
  for (const change of order.edits) applyLabEdit(lab, change)
  writeFileSync(join(lab, 'known_hosts'), twin.knownHosts)
  writeFileSync(join(folder, 'identity'), twin.privateKey, { mode: 0o600 })
  await prepare?.(stage)
  await twin.startNodes(nodes)
  await deployRehearsalBaseline(context)
  let previous = stage.base
  return {
    ...stage,
    twin,
    nodes,
    async sh(host: string, script: string): Promise<string> {
      const { exit, stdout, stderr } = await twin.machine(host).exec(['/bin/sh', '-ec', `cd /; ${script}`])
      assert.is(exit, 0, `${host}: ${script}: ${stdout}${stderr}`)
      return stdout.trim()
    },
    /** The command is killed one second after its standard error matches `fatal`. */
    async quorate(line: string, fatal = /$^./) {
      const child = spawn(process.execPath, [
        launcher,
        ...line.split(' '),
        '--lab',
        lab,
        '--identity',
        join(folder, 'identity'),
      ])
      let out = ''
      child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
      child.stderr.on('data', (chunk: Buffer) => {
        process.stderr.write(chunk)
        const [, leaving] = /(\S+) +rebooting: /.exec(chunk.toString()) ?? []
        if (leaving !== undefined) void twin.moveTestClients(leaving)
        if (fatal.test(chunk.toString())) setTimeout(() => child.kill('SIGKILL'), 1000)
      })
      const [exit] = (await once(child, 'close')) as [number | null]
      process.stderr.write(out)
      return { exit, out }
    },
    /** Deploys the initial lab with these edits. */
    async deploy(edits: readonly LabEdit[], acceptKey: readonly string[] = [], exit = 0) {
      const target = await stage.changed(edits)
      const options = { previous, acceptKey, adopt: true, without: [], fullSoaksFrom: afterAllSteps }
      const outcome = await context.deploy(stage.sideOf(target), options, context.reportEvent).outcome
      assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
      if (exit === 0) previous = target
      return outcome
    },
    /** Deploys these edits with a failing probe in one service or part, and expects a complete rollback. */
    async rollBack(edits: readonly LabEdit[], failing: string) {
      const side = stage.sideOf(withFailingProbe(await stage.changed(edits), failing))
      const options = { previous, adopt: true, without: [], fullSoaksFrom: afterAllSteps }
      const outcome = await context.deploy(side, options, context.reportEvent).outcome
      assert.is(outcome?.exit, 3, JSON.stringify(outcome?.failure))
      assert.match(outcome?.failure?.what ?? '', 'a probe that always fails')
    },
    sample: () =>
      startRehearsalSampler({
        twin,
        groups,
        topology: buildRehearsalNetworkTopology([stage.lab]),
        clientCommand: [process.execPath, launcher, 'rehearse-part', 'visitor'],
      }),
    /** Replaces the twin's programs for guests with those of the simulated hosts. */
    async playGuests() {
      for (const machine of nodes.map(twin.machine)) {
        cpSync(simulatedProgramsFolder, `${machine.root}/var/lib/sim/.lab/bin`, { recursive: true })
        const { exit, stderr } = await machine.exec(['/bin/sh', '-ec', installGuestPrograms.text, 'sh', ...nodes])
        assert.is(exit, 0, stderr)
      }
    },
    /** Prints "passed". A failed assertion ends the program before that. */
    async pass() {
      await twin.close()
      process.stdout.write('passed\n', () => process.exit(0))
    },
  }
}

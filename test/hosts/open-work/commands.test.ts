/** The commands ask the table of open work, on simulated hosts. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDeployCommand } from '../../../scripts/commands/deploy.ts'
import { runMaintenanceCommand } from '../../../scripts/commands/maintenance.ts'
import { runRebuildCommand } from '../../../scripts/commands/rebuild.ts'
import { runReleaseCommand } from '../../../scripts/commands/release.ts'
import { runReplaceCommand } from '../../../scripts/commands/replace.ts'
import { runRestoreTestCommand } from '../../../scripts/commands/restore-test.ts'
import { runRestoreCommand } from '../../../scripts/commands/restore.ts'
import { runShutdownCommand } from '../../../scripts/commands/shutdown.ts'
import { runStartupCommand } from '../../../scripts/commands/startup.ts'
import { runUpkeepCommand } from '../../../scripts/commands/upkeep.ts'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import type { TerminalOutput } from '../../../scripts/cli/terminal.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { openWorkRules, type ChangingCommand } from '../../../scripts/lib/hosts/open-work/rules.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { plainDeployOptions } from '../../deployment/labs/git-lab.ts'
import { withBackedUpLab, type RecoveryBench } from '../../procedures/restore/recovery-bench.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { type LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { assertContract } from '../../contracts/contract.ts'

type Command = (options: never, terminal: TerminalOutput, transport: HostTransport) => Promise<number>

const commands: Record<ChangingCommand, readonly [Command, ...positionals: string[]]> = {
  deploy: [runDeployCommand],
  upkeep: [runUpkeepCommand],
  'maintenance start': [(...args) => runMaintenanceCommand('start', ...args), 'pve1'],
  'maintenance end': [(...args) => runMaintenanceCommand('end', ...args), 'pve1'],
  restore: [runRestoreCommand, 'wiki'],
  rebuild: [runRebuildCommand],
  'restore-test': [runRestoreTestCommand, 'wiki'],
  replace: [runReplaceCommand, 'pve2'],
  release: [runReleaseCommand, 'pve1', 'pve2'],
  shutdown: [runShutdownCommand],
  startup: [runStartupCommand],
}

/** Returns the exit code, followed by everything that the command has printed or thrown. */
async function run(bench: RecoveryBench, name: ChangingCommand, apply = false): Promise<string> {
  const [command, ...positionals] = commands[name]
  const lab = join(bench.folders.repository, 'lab')
  const lists = { beside: [], acceptIncomplete: [], createEmpty: [], positionals }
  const { printed, terminal } = recordingTerminal()
  const options = { ...plainDeployOptions, ...lists, lab, apply, json: true }
  const result = await command(options as never, terminal, bench.transport).catch((error: unknown) => {
    if (!(error instanceof FailureError)) throw error
    return `${error.exit} ${JSON.stringify(error.failure)}`
  })
  return `${result} ${printed.out}${printed.note}`
}

test('every command obeys its own row of the table', () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve1', 'var/lib/quorate/upkeep/noout', 'osd.7\n')
    for (const name of Object.keys(commands) as ChangingCommand[]) {
      if (name === 'shutdown') await bench.commit({ 'services/power.yaml': 'switchOn: { nodes: The button }\n' })
      const row = openWorkRules[name]
      Object.assign(openWorkRules, { [name]: { ...row, noout: 'refuse' } })
      const result = await run(bench, name).finally(() => Object.assign(openWorkRules, { [name]: row }))
      assert.match(result, /^4 [^]*noout on osd\.7/, `${name}: ${result}`)
    }
  }))

test('no host is released during a shutdown, or while its update is unfinished', () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve2', 'var/lib/quorate/upkeep/note', '{"turn":{}}')
    assert.match(await run(bench, 'release'), /^4 .*host-refused.*update of pve2/)
    bench.write('pve2', 'run/quorate-power/shutdown', '')
    assert.match(await run(bench, 'release', true), /^4 .*shutdown-unfinished/)
  }))

test('a node is not released while it creates a guest', () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve1', 'etc/pve/quorate/guests/110', 'making wiki\n')
    assert.match(await run(bench, 'release'), /^4 .*step-pending.*creation of wiki/)
  }))

test('a node does not go into maintenance while it is still downloading for a new guest', () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve1', 'var/lib/quorate/making/130', 'begun\n')
    bench.sh('pve1', 'systemd-run --quiet --collect --unit=quorate-make-130.service sleep 600')
    for (const name of ['maintenance start', 'upkeep', 'release'] as const)
      assert.match(await run(bench, name, true), /^4 [^]*creation of 130 is running on pve1/, name)

    const { document } = await bench.run(runStatusCommand, { host: [] })
    assertContract('status', document)
    assert.is((document as LabDriftStatus).openWork?.[0]?.kind, 'creation')

    bench.write('pve1', 'var/lib/quorate/making/130', '1\n')
    assert.not.match(await run(bench, 'maintenance start'), 'creation of')
  }))

test('status lists the open work once, with the command that finishes it, and keeps its older keys', () =>
  withBackedUpLab(async (bench) => {
    const lab = join(bench.folders.repository, 'lab')
    const runStatus = async (json: boolean) => {
      const { printed, terminal } = recordingTerminal()
      const options = { ...plainDeployOptions, lab, host: ['pve1'], json }
      return { exit: await runStatusCommand(options, terminal, bench.transport), out: printed.out }
    }
    bench.write('pve1', 'var/lib/quorate/upkeep/note', '{"turn":{"guests":[110],"isCleared":true}}')
    bench.write('pve1', 'var/lib/quorate/stopped-guests', '[{')
    const { exit, out } = await runStatus(false)
    assert.equal([exit, out.match(/is unfinished/g)?.length], [0, 1], out)
    assert.match(
      out,
      'pve1 is unfinished · may be down: wiki\n  to finish it, run "quorate upkeep --only pve1 --apply"\n',
    )
    assert.match(out, 'its record is damaged\n  to finish it, run "quorate deploy --apply"\n')
    const document = JSON.parse((await runStatus(true)).out) as LabDriftStatus
    assertContract('status', document)
    assert.equal(
      document.openWork?.map(({ kind }) => kind),
      ['update', 'stopped-guests'],
    )
    assert.match(document.hosts['pve1']!.troubles!.join(), 'its update is unfinished')
    bench.write('pve1', 'var/lib/quorate/maintenance', '{')
    assert.match((await runStatus(false)).out, '! the record of a maintenance is damaged on pve1')
  }))

test('status says that a stopped guest must be started before a deployment can finish its work', () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve1', 'etc/pve/quorate/recovery/110', '{"state":"started"}\n')
    bench.sh('pve1', 'pct stop 110')
    const { printed, terminal } = recordingTerminal()
    const options = { ...plainDeployOptions, lab: join(bench.folders.repository, 'lab'), host: [] }
    await runStatusCommand(options, terminal, bench.transport)
    assert.match(printed.out, 'wiki is restored, but not up to date; start the guest first')
  }))

test.run()

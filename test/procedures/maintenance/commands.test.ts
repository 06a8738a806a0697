/** `maintenance` together with `deploy`, `status` and `upkeep`, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDriftCommand } from '../../../scripts/commands/drift.ts'
import type { MaintenanceAction } from '../../../scripts/lib/procedures/maintenance/run-maintenance.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { runMaintenanceCommand, type MaintenanceCommandOptions } from '../../../scripts/commands/maintenance.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { runUpkeepCommand, type UpkeepCommandOptions } from '../../../scripts/commands/upkeep.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from '../../deployment/labs/git-lab.ts'
import { overtake } from '../../deployment/overtake.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const labWithBanner = (text: string, nodes = ['n1', 'n2', 'n3']) =>
  buildGitLabFiles(nodes, banner, { 'nodes/etc/motd.d/banner': `${text}\n` })
const withRouter = (text: string) => ({
  ...labWithBanner(text),
  'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], router: 192.0.2.254 }\n',
  'services/interfaces.yaml': 'hosts: [nodes]\n',
  'services/keepalived.yaml': 'routers:\n  public: { network: public, id: 10, priorities: { n2: 250, n1: 240 } }\n',
})

async function maintain(
  { lab, reach }: GitLab,
  action: MaintenanceAction,
  more: Partial<MaintenanceCommandOptions> = {},
) {
  const { printed, terminal } = recordingTerminal()
  await runMaintenanceCommand(
    action,
    { ...plainDeployOptions, lab, apply: true, positionals: ['n2'], ...more },
    terminal,
    reach,
  )
  return printed.out
}

async function runOther({ lab, reach }: GitLab, command: typeof runStatusCommand, json = false) {
  const { printed, terminal } = recordingTerminal()
  assert.is(await command({ ...plainDeployOptions, lab, host: [], json }, terminal, reach), 0)
  return printed.out
}

test('a node in maintenance hands over its router, is skipped by deployments even when off, and catches up afterwards', () =>
  useAndClose(startGitLab(withRouter('one')), async (lab) => {
    const deploy = async (text: string) => {
      await lab.commit(withRouter(text))
      const { exit, out, note } = await lab.deploy()
      assert.is(exit, 0, out + note)
      return ['n1', 'n2', 'n3'].map((node) => lab.read(node, 'etc/motd.d/banner')?.trim()).join()
    }
    const isRouter = () => lab.read('n2', 'run/sim/units/keepalived.service')?.startsWith('ActiveState=active') === true
    const dropIn = 'etc/systemd/system/keepalived.service.d/zz-quorate-maintenance.conf'
    await deploy('one')
    assertContract('maintenance', JSON.parse(await maintain(lab, 'start', { apply: false, json: true })))
    assert.equal([isRouter(), lab.read('n2', 'var/lib/quorate/maintenance')], [true, null])
    assert.match(await maintain(lab, 'start'), /n2 is in maintenance, and safe to power off\n$/)
    assert.not(isRouter())
    assert.match(lab.read('n2', dropIn)!, `ConditionPathExists=!/${dropIn}`)
    await lab.commit(withRouter('two'))
    const refused = await lab.deploy({ reviewed: '0'.repeat(64), json: true })
    assert.match(
      (JSON.parse(refused.out) as DeployOutcome).failure!.next,
      /n2 is in maintenance.*quorate deploy --json/,
    )
    const { rollout } = JSON.parse((await lab.deploy({ apply: false, json: true })).out) as DeployOutcome
    assert.is((await lab.deploy({ reviewed: rollout! })).exit, 0)
    assert.equal(
      ['n1', 'n2'].map((node) => lab.read(node, 'etc/motd.d/banner')),
      ['two\n', 'one\n'],
    )

    const { printed, terminal } = recordingTerminal()
    await runStatusCommand({ ...plainDeployOptions, lab: lab.lab, host: [] }, terminal, lab.reach)
    assert.match(printed.out, /n2 +is behind.*"quorate maintenance end n2 --apply" and then "quorate deploy --apply"/)

    await lab.hosts.node('n2').kill()
    assert.is(await deploy('three'), 'three,one,three')
    assert.match(
      await runOther(lab, runStatusCommand),
      /n2 +down for maintenance\n.*\nmaintenance: n2 .* held back until/,
    )
    assertContract('status', JSON.parse(await runOther(lab, runStatusCommand, true)))
    await runOther(lab, runDriftCommand)
    const upkeep = {
      ...plainDeployOptions,
      lab: lab.lab,
      apply: true,
      without: ['n2'],
    } as unknown as UpkeepCommandOptions
    await assertRefused(runUpkeepCommand(upkeep, recordingTerminal().terminal, lab.reach), 'node-in-maintenance', [
      'n2',
    ])

    const acceptOutage = ['keepalived.publik']
    await assertRefused(maintain(lab, 'end', { acceptOutage }), 'usage', acceptOutage, 2)
    const misspelled = { ...plainDeployOptions, lab: lab.lab, acceptOutage } as unknown as UpkeepCommandOptions
    await assertRefused(runUpkeepCommand(misspelled, recordingTerminal().terminal, lab.reach), 'usage', acceptOutage, 2)

    const ended = maintain(lab, 'end')
    await lab.hosts.clock.sleep(40_000)
    await lab.hosts.node('n2').boot()
    assert.match(await ended, 'the maintenance of n2 has ended')
    assert.equal(
      [isRouter(), lab.read('n2', dropIn), lab.read('n1', 'var/lib/quorate/maintenance')],
      [true, null, null],
    )
    assert.is(await deploy('three'), 'three,three,three')
  }))

test('the only node of a lab can go into maintenance, and a deployment then changes nothing', () =>
  useAndClose(startGitLab(labWithBanner('one', ['n2'])), async (lab) => {
    await lab.commit(labWithBanner('one', ['n2']))
    await assertRefused(maintain(lab, 'start', { holdAlerts: '2d' }), 'usage', ['2d'], 2)
    await assertRefused(maintain(lab, 'start', { without: ['n2'] }), 'usage', ['n2'], 2)
    await maintain(lab, 'start')
    const { exit, out, note } = await lab.deploy()
    assert.equal([exit, lab.read('n2', 'etc/motd.d/banner'), lab.deployed()], [0, null, null], out + note)
    assert.match(note, 'n2 was skipped')
    await maintain(lab, 'end')
    assert.match(await maintain(lab, 'end'), 'nothing to do')
  }))

test('a maintenance is refused if another one starts just before it takes the lease', () =>
  useAndClose(startGitLab(labWithBanner('one')), async (lab) => {
    await lab.commit(labWithBanner('one'))
    const reach = overtake(lab.reach, () => maintain(lab, 'start', { positionals: ['n3'] }))
    await assertRefused(maintain({ ...lab, reach }, 'start'), 'node-in-maintenance', ['n3'])
    assert.match(lab.read('n2', 'var/lib/quorate/maintenance')!, '"node":"n3"')
  }))

test.run()

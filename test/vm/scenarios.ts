/** Deploys one bad change, lets it roll back, and asserts the state afterwards. */
import * as assert from 'uvu/assert'
import { assertSuccess, type DeployedLab } from './deployed-lab.ts'
import type { Lockout } from './lab-files.ts'
import { omitRuleset, readKernelState } from './running-state.ts'
import { serverName, type Server } from './server.ts'

export interface RollbackTrigger {
  /** As in the line "reverting by …" of the generation's journal. */
  readonly actor: 'timer' | 'guard'
  readonly boots: number
  /** Called when the step is armed. Returns when the rollback has begun, or will begin without further help. */
  run(server: Server, generation: string): Promise<void>
}

const generations = '/var/lib/quorate/generations'

export const timerTrigger: RollbackTrigger = { actor: 'timer', boots: 0, run: assertLockout }

export const powerCutTrigger: RollbackTrigger = {
  actor: 'guard',
  boots: 1,
  run: async (server, generation) => {
    // Stops the timer, which would race with the test. The timer exists only in memory, so the disk after the power cut
    // is the same.
    await server.console(`systemctl stop quorate-revert-${generation}.timer`)
    await assertLockout(server, generation)
    await server.console(`test -e ${generations}/${generation}/armed`)
    await server.cutPower()
    await server.boot()
  },
}

export async function assertRollback(lab: DeployedLab, lockout: Lockout, trigger: RollbackTrigger): Promise<void> {
  const { server, workstation } = lab
  const before = await readKernelState(server)
  const boots = await server.countBoots()
  await workstation.commit('Make a mistake', lockout.files)
  assertSuccess(await workstation.quorate('check'))

  const endPreparation = await lockout.prepare?.(server)
  const deployment = lab.deploy()
  try {
    const generation = await waitUntilArmed(server, lockout)
    await trigger.run(server, generation)
    await assertReverted(server, generation, trigger)
    const ofStep = (state: string) => (lockout.followsFirewall ? omitRuleset(state) : state)
    const after = await readKernelState(server)
    assert.fixture(ofStep(after), ofStep(before), 'the running state differs from that before the step')
    assert.is(await server.ssh('hostname'), serverName)
    assert.is((await server.countBoots()) - boots, trigger.boots, 'the server needed a further reboot')
  } finally {
    await deployment
    endPreparation?.()
  }
  const { exit, output } = await deployment
  // The exit code is 3 if the server came back while quorate was still waiting for it, otherwise 4.
  assert.ok(exit === 3 || exit === 4, `the deployment has to report its failed step:\n${output}`)

  await assertCleanBoot(server)
  await lab.returnToGoodCommit()
  assert.fixture(await readKernelState(server), before, 'the next deployment changed the running state')
}

export async function assertCleanBoot(server: Server): Promise<void> {
  assert.is(await server.console('systemctl --failed --no-legend --plain'), '', 'units have failed')
  const cycles = await server.console(
    'journalctl --boot _PID=1 >/run/log.txt; grep -i "ordering cycle" /run/log.txt || true',
  )
  assert.is(cycles, '', 'systemd found an ordering cycle')
}

/** Returns the name of the generation that writes the lockout's file. */
async function waitUntilArmed(server: Server, { path }: Lockout): Promise<string> {
  const isArmed = `set -- */armed; [ -e "$1" ] && grep -q '^file.*${path}' "\${1%/armed}/plan"`
  const script = `cd ${generations}; until ${isArmed}; do sleep 0.5; done; echo "\${1%/armed}"`
  return await server.console(script, 300)
}

async function assertLockout(server: Server, generation: string): Promise<void> {
  await server.console(
    `until grep -qsxE 'activated|reverting.*' ${generations}/${generation}/journal; do sleep 0.5; done`,
  )
  assert.not.ok(await server.isSshPortOpen(), 'the change has to cut the server off')
}

async function assertReverted(server: Server, generation: string, { actor }: RollbackTrigger): Promise<void> {
  const folder = `${generations}/${generation}`
  await server.console(`until [ -e ${folder}/reverted ]; do sleep 1; done`, 300)
  const journal = (await server.console(`cat ${folder}/journal`)).split('\n')
  const milestones = journal.filter((line) => line === 'activated' || line.startsWith('reverting by'))
  assert.equal(milestones.slice(0, 2), ['activated', `reverting by ${actor}`])
}

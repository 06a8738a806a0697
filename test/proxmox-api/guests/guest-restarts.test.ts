/**
 * A deployment restarts guests if a change only takes effect at their next start. They restart in the planner's order,
 * together with their services, and are rolled back if they do not come up. The deployer is killed at some of the
 * messages. To kill it at every message:
 *
 * QUORATE_EVERY_CASE=1 npm run -s test:unit -- guest-restarts
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { deployWithDisturbance, type MessageSelector } from '../../deployment/faults/disturbance.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const guest = (create: string) => `type: lxc
vmid: 110
node: pve1
work: wiki
addresses: { public: 192.0.2.110 }
create: { ${create} }
`
const old = renderGuestLab({ 'guests/wiki.yaml': guest('cores: 1') })
const next = renderGuestLab({ 'guests/wiki.yaml': guest('cores: 1, features: [keyctl, nesting]') })
const definition = ({ lab }: TestBench) =>
  readFileSync(join(lab.folder('pve1'), 'etc/pve/nodes/pve1/lxc/110.conf'), 'utf8')

async function withGuest(does: (bench: TestBench) => Promise<void>, first: LabRendering = old) {
  await useAndClose(
    startTestBench(old, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(first))
      await does(bench)
    },
  )
}

test('if a guest does not start with a change, the change is rolled back and the guest runs again', () =>
  withGuest(async (bench) => {
    writeFileSync(join(bench.lab.folder('pve1'), 'run/sim/fails-to-start'), 'keyctl\n')
    const failed = await bench.deploy(next)
    assert.is(failed.exit, 3, JSON.stringify(failed.failure))
    assert.match(failed.failure?.what ?? '', /pct reboot 110 exited with .*startup for container '110' failed/)
    assert.match(definition(bench), /^features: nesting=1$/m)
    assert.not.match(definition(bench), /pve:pending/)
    const again = await bench.deploy(old)
    assert.equal([again.exit, again.steps], [0, []], 'the guest answers')
  }))

test('the result says that a guest was rebooted, or that its change is held back, and the JSON keeps "unchanged"', () =>
  withGuest(async (bench) => {
    const deployAndPrint = async (lab: LabRendering, options: Partial<DeployRequest> = {}) => {
      const outcome = await bench.deployOnce(lab, options)
      assertContract('outcome', outcome)
      assert.is(outcome.hosts['wiki']?.outcome, 'unchanged')
      return formatDeploymentOutcome(outcome, true)
    }
    const controller = new AbortController()
    const report = ({ kind }: DeployEvent) => {
      if (kind === 'planned') controller.abort()
    }
    const interrupted = await deployAndPrint(next, { report, interruption: controller.signal })
    assert.match(interrupted, /wiki +pending +.*held back, because step 1 was not started/)
    assert.match(await deployAndPrint(next), /^1 applied, 1 rebooted, [^]*wiki +rebooted +.*rebooted by step 1\n/)
    const heldBack = /wiki +pending +.*the change to features is held back until "pct reboot 110"/
    const third = renderGuestLab({ 'guests/wiki.yaml': guest('cores: 1, features: [nesting]') })
    assert.match(await deployAndPrint(third, { postponeRestarts: true }), heldBack)
    assert.match(await deployAndPrint(third), heldBack)
  }))

test('a run that starts right after a kill waits for the rollback, which reboots the guest again', () =>
  withGuest(async (bench) => {
    const at: MessageSelector = { host: 'pve1', verb: 'activate', nth: 1 }
    const held = { bench, clock: bench.lab.clock, note: () => {} }
    await deployWithDisturbance(held, { kind: 'fault', fault: 'killed', when: 'after', at }, next)
    await expectSuccess(bench.deploy(next))
    assert.match(JSON.stringify(bench.events), 'for the rollback timer that a killed run left on pve1')
    assert.match(definition(bench), /^features: keyctl=1,nesting=1$/m)
  }))

test('after a kill during a restart step, the guest has all old or all new settings, and the next run finishes', async () => {
  const verbs = isExhaustiveRun ? ['open', 'stage', 'arm', 'activate', 'confirm'] : ['activate']
  const faults: string[] = []
  for (const verb of verbs) {
    for (const when of isExhaustiveRun ? (['before', 'after'] as const) : (['after'] as const)) {
      await withGuest(async (bench) => {
        const at: MessageSelector = { host: 'pve1', verb, nth: 1 }
        const held = { bench, clock: bench.lab.clock, note: () => {} }
        const { wasInjected } = await deployWithDisturbance(held, { kind: 'fault', fault: 'killed', when, at }, next)
        // With the deployer gone, the node's own timer rolls back any unconfirmed change.
        await bench.lab.clock.sleep(300_000)
        const words = `killed ${when} ${verb}`
        const isNew = verb === 'confirm' && when === 'after'
        const features = /^features: (.*)$/m.exec(definition(bench))?.[1]
        if (!wasInjected) faults.push(`${words}: the message was never sent`)
        if (features !== (isNew ? 'keyctl=1,nesting=1' : 'nesting=1') || definition(bench).includes('pve:pending'))
          faults.push(`${words}: ${definition(bench)}`)
        const outcome = await bench.deploy(next)
        if (outcome.exit !== 0) faults.push(`${words}: ${JSON.stringify(outcome.failure)}`)
        if (!/^features: keyctl=1,nesting=1$/m.test(definition(bench)))
          faults.push(`${words}, then: ${definition(bench)}`)
        const again = await bench.deploy(next)
        if (again.steps.length > 0) faults.push(`${words}: something is left to do`)
      })
    }
  }
  assert.equal(faults, [])
})

test.run()

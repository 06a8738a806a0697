/**
 * HA is disarmed for a step on one host, and must be armed again however the step ends. Runs the real host script on a
 * folder.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { fullHostShellScript } from '../../scripts/lib/host-script/host-script.ts'
import { inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { simulateHa, type SimulatedHa } from '../deployment/labs/ha-lab.ts'
import { createLocalHost, type LocalHost } from '../deployment/local-host.ts'
import { rawWrite, rawQuery } from '../deployment/raw-calls.ts'

interface Node {
  readonly host: LocalHost
  readonly ha: SimulatedHa
}

const test = suite<Node>('HA on a host')

const step = '000001-s0002'
const script = [['script', Buffer.from(fullHostShellScript).toString('base64')]]

async function freshNode(): Promise<Node> {
  const host = await createLocalHost()
  // Shortens the delay between retries.
  host.replace('sleep', 'exec /bin/sleep 0.05')
  return { host, ha: simulateHa(dirname(host.root), ['root']) }
}

const write = ({ host }: Node, [word, ...words]: readonly string[], input: readonly (readonly string[])[] = []) =>
  rawWrite(host.session, 'host', `${word}-ha`, words, input, 60_000)
const note = (node: Node, of = step) => write(node, ['note', of, '300'], script)
const disarm = (node: Node) => write(node, ['disarm', step, '200'])
const timer = ({ host }: Node, of = step) => rawQuery(host.session, 'host', 'timer-ha', [of], [], 60_000)
const inspect = ({ host }: Node) => inspectHost('host', host.session)
const isNoted = ({ host }: Node) => host.read('/var/lib/quorate/ha') !== null

const refusal = (does: Promise<unknown>): Promise<string> =>
  does.then(
    () => 'it was done',
    (error: unknown) => {
      assert.instance(error, FailureError)
      return (error as FailureError).failure.what
    },
  )

/** Replaces systemd-run with a fake that only logs its arguments, one call per line. */
function watchSystemdRun({ host }: Node): () => readonly string[] {
  const log = join(dirname(host.root), 'systemd-run')
  host.replace('systemd-run', `echo "$*" >>'${log}'`)
  return () => (existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : [])
}

/** Simulates systemd after a power cut: runs the boot guard, then the timers that the guard started. */
async function boot(node: Node): Promise<void> {
  const before = watchSystemdRun(node)().length
  await rawQuery(node.host.session, 'host', 'guard', [], [], 60_000)
  for (const line of watchSystemdRun(node)().slice(before)) {
    const of = / timer-ha (\S+)$/.exec(line)?.[1]
    if (of !== undefined) await timer(node, of)
  }
}

test.before.each(async (context) => {
  Object.assign(context, await freshNode())
})
test.after.each(({ host }) => host.close())

test('the marker, the rearm timer and the boot guard are in place before HA is disarmed', async (node) => {
  const started = watchSystemdRun(node)
  await note(node)
  const words = ['--unit=quorate-arm-000001-s0002', '--on-active=300', 'Restart=on-failure', `timer-ha ${step}`]
  for (const word of words) assert.match(started()[0] ?? '', word)
  assert.ok(isNoted(node))
  assert.is(node.host.read('/var/lib/quorate/host.sh'), fullHostShellScript)
  assert.match(node.host.read('/etc/systemd/system/quorate-guard.service') ?? '', 'host.sh guard')
  assert.equal(node.ha.receivedCommands(), [])
  await disarm(node)
  assert.equal(node.ha.receivedCommands(), ['disarm-ha freeze'])
  const { rearm } = await inspect(node)
  assert.is(rearm?.step, step)
  assert.ok((rearm?.leftSeconds ?? 0) > 280)
})

test('a host neither disarms nor arms HA without the marker of that step', async (node) => {
  assert.match(await refusal(disarm(node)), 'this node has no marker')
  await note(node, '000001-s0001')
  assert.match(await refusal(disarm(node)), 'this node has no marker')
  node.ha.set('disarmed')
  await write(node, ['arm', step])
  await timer(node)
  assert.equal([node.ha.receivedCommands(), node.ha.state], [[], 'disarmed'])
})

test('a run that was taken over sends no HA command', async (node) => {
  await note(node)
  node.host.session.setFence(0)
  for (const word of ['note', 'disarm', 'arm', 'drop', 'forget'])
    assert.match(await refusal(write(node, [word, step, '1'], script)), 'another run has taken over')
  assert.equal(node.ha.receivedCommands(), [])
  assert.ok(isNoted(node))
})

for (const state of ['disarming', 'disarmed'] as const) {
  test(`HA is left alone if it is already ${state} for another reason`, async (node) => {
    node.ha.set(state)
    node.ha.defect('never-disarms', true)
    assert.match(await refusal(note(node)), `HA is ${state}`)
    assert.not.ok(isNoted(node))
    node.ha.set('armed')
    await note(node)
    node.ha.set(state)
    assert.match(await refusal(disarm(node)), `HA is ${state}`)
    await write(node, ['forget', step])
    await boot(node)
    assert.equal([node.ha.receivedCommands(), node.ha.state], [[], state])
  })
}

test('HA is not disarmed if its version is unknown or older than 5.1.3', async (node) => {
  for (const version of ['5.1.2', '4.0.7', '5.1.3~rc1', null]) {
    node.ha.version(version)
    assert.is((await inspect(node)).canDisarm, false, String(version))
    assert.match(await refusal(note(node)), 'older than 5.1.3')
  }
  for (const version of ['5.1.3', '5.2.0', '10.0.0']) {
    node.ha.version(version)
    assert.is((await inspect(node)).canDisarm, true, version)
  }
})

test('a host without quorum neither disarms HA nor confirms that HA is armed', async (node) => {
  await note(node)
  node.ha.defect('no-quorum', true)
  assert.match(await refusal(disarm(node)), 'no quorum')
  assert.match(await refusal(write(node, ['drop', step])), 'HA is armed (quorum: no)')
  assert.ok(isNoted(node))
})

test('HA is not disarmed if too little time is left for the step', async (node) => {
  await write(node, ['note', step, '150'], script)
  assert.match(await refusal(disarm(node)), 'but the step needs 200 s')
})

test('the marker is removed only after HA is seen to be armed', async (node) => {
  await note(node)
  await disarm(node)
  assert.match(await refusal(write(node, ['drop', step])), 'HA is disarm')
  await write(node, ['arm', step])
  assert.ok(isNoted(node))
  await write(node, ['drop', step])
  assert.not.ok(isNoted(node))
  assert.ok(node.host.systemctlCalls().includes(`stop quorate-arm-${step}.timer`))
})

test('the rearm timer retries until HA is armed', async (node) => {
  await note(node)
  await disarm(node)
  node.ha.defect('arm-fails', true)
  const armed = timer(node)
  await new Promise((resolve) => setTimeout(resolve, 500))
  assert.ok(isNoted(node))
  assert.is.not(node.ha.state, 'armed')
  node.ha.defect('arm-fails', false)
  await armed
  assert.equal([node.ha.state, isNoted(node)], ['armed', false])
})

test('the rearm timer of a finished step does not affect the next step', async (node) => {
  await note(node, '000001-s0001')
  await note(node)
  await disarm(node)
  await timer(node, '000001-s0001')
  assert.ok(isNoted(node))
  assert.equal(node.ha.receivedCommands(), ['disarm-ha freeze'])
})

test('after a reboot, the boot guard rearms HA as early as possible', async (node) => {
  await note(node)
  await disarm(node)
  const started = watchSystemdRun(node)
  await boot(node)
  assert.match(started()[0] ?? '', '--on-active=5 ')
  assert.match(started()[0] ?? '', '--property=DefaultDependencies=no')
  assert.equal([node.ha.state, isNoted(node)], ['armed', false])
})

test('the rearm timer waits for a hanging disarm request, so that HA ends up armed', async (node) => {
  await note(node)
  writeFileSync(join(dirname(node.host.root), 'ha/slow'), '')
  node.host.replace('sleep', 'exec /bin/sleep "$@"')
  const slow = disarm(node)
  await new Promise((resolve) => setTimeout(resolve, 300))
  await Promise.all([slow, timer(node)])
  assert.is(node.ha.receivedCommands()[0], 'disarm-ha freeze')
  assert.is(node.ha.receivedCommands().at(-1), 'arm-ha')
  assert.is(node.ha.state, 'armed')
})

/** Kills the host script at each call that changes something, and checks that HA is armed after the next boot. */
async function killAtEveryCall(does: (node: Node) => Promise<unknown>, before: (node: Node) => Promise<unknown>) {
  let kills = 0
  for (let call = 1, killed = true; killed; call += 1) {
    const each = await freshNode()
    try {
      await before(each)
      each.host.killAt(call)
      await does(each).catch((error: unknown) => assert.instance(error, FailureError))
      killed = each.host.wasKilled()
      each.host.killAt(10_000)
      if (killed) kills += 1
      await boot(each)
      assert.is(each.ha.state, 'armed', `killed at call ${call}`)
      assert.not.ok(isNoted(each), `killed at call ${call}`)
      assert.not.ok(
        each.ha.receivedCommands().some((line) => line.startsWith('no note')),
        `killed at call ${call}`,
      )
    } finally {
      each.host.close()
    }
  }
  return kills
}

test('after a kill at any point of disarming and rearming, HA is armed after the next boot', async () => {
  const all = async (each: Node) => {
    await note(each)
    await disarm(each)
    await write(each, ['arm', step])
    await write(each, ['drop', step])
  }
  assert.ok((await killAtEveryCall(all, () => Promise.resolve())) > 20)
})

test('after a kill at any point of the rearm timer or the boot guard, HA is armed after the next boot', async () => {
  const disarmed = async (each: Node) => {
    await note(each)
    await disarm(each)
  }
  assert.ok((await killAtEveryCall((each) => timer(each), disarmed)) > 2)
  assert.ok(
    (await killAtEveryCall((each) => rawQuery(each.host.session, 'host', 'guard', [], [], 60_000), disarmed)) > 0,
  )
})

test.run()

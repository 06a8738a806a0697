/** What happens to an item's units when the item goes, on a simulated node. test/proxmox/next-boot.test.ts has real ones. */
import { existsSync, lstatSync, rmSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../deployment/bench.ts'
import { customItemFiles, failingItem, type CustomItem, type CustomItems } from '../deployment/labs/custom-items.ts'
import { buildGitLabFiles } from '../deployment/labs/git-lab.ts'
import { runShellAsRoot } from '../deployment/run-shell-as-root.ts'

const test = suite('units of removed items')
let bench: TestBench

const unit = 'broker.service'
const on = (...verbs: readonly string[]) => verbs.map((verb) => ({ unit, do: verb }))
const item = (path: string, more: object = {}): CustomItem => ({
  layer: 'monitoring',
  files: { [path]: 'text\n' },
  ...more,
})
const packages = { broker: '/usr/sbin/broker' }
const broker = item('/etc/broker/main.conf', { packages, onChange: on('enable', 'restart') })
const unitText = '[Service]\nExecStart=/usr/bin/sleep 1d\n[Install]\nWantedBy=multi-user.target\n'
const ownUnit = { layer: 'monitoring', files: { [`/etc/systemd/system/${unit}`]: unitText } }

function render(items: CustomItems) {
  const files = buildGitLabFiles(['n1'], '', {})
  const all = customItemFiles({ motd: item('/etc/motd'), ...items })
  return renderLabFiles({ ...files, 'lab.yaml': `${files['lab.yaml']}packages: install\n`, ...all })
}

const onNode = (path: string) => hostFilePath(bench, 'n1', path)
const runOnNode = (line: string) => runShellAsRoot(bench, 'n1', line, render({}).hosts['n1']!.way)

function readState(name = unit): string {
  const isActive =
    existsSync(onNode(`run/sim/units/${name}`)) &&
    readHostFile(bench, 'n1', `run/sim/units/${name}`).includes('=active')
  const isEnabled = isLinked(onNode(`etc/systemd/system/multi-user.target.wants/${name}`))
  return `${isActive ? 'running' : 'stopped'} ${isEnabled ? 'enabled' : 'disabled'}`
}

function isLinked(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined
}

/** Returns the warnings. */
async function deploy(items: CustomItems, state: string, exit = 0, more = {}): Promise<string> {
  const outcome = await bench.deploy(render(items), more)
  assert.is(outcome.exit, exit, JSON.stringify(outcome.failure))
  assert.is(readState(), state)
  return outcome.warnings?.join('\n') ?? ''
}

test.before.each(async () => {
  bench = await startTestBench(render({}), 20, renderers)
  writeWithFolders(onNode('run/sim/archive/broker'), `path /usr/sbin/broker\nunit ${unit}\n`)
})
test.after.each(() => bench.close())

test('the unit of a package that came for the item goes with it as reviewed, and a revert starts it again', async () => {
  const reloading = { broker: { ...broker, onChange: on('reload') } }
  await deploy(reloading, 'running enabled')
  const [before, after] = [render(reloading), render({})]
  const plan = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
  assert.is(await deploy({}, 'stopped disabled', 0, { reviewed: plan.kind === 'rollout' && plan.rollout.digest }), '')
  await deploy(reloading, 'running enabled')
  await deploy({}, 'stopped disabled')
})

test('a rollback starts the unit again, from the failed step or after it, and the record survives', async () => {
  await deploy({ broker }, 'running enabled')
  await deploy({ last: failingItem }, 'running enabled', 3)
  const probe = [{ title: 'it fails', run: ['false'], withinSeconds: 0 }]
  await deploy({ broker: { ...broker, onChange: [{ run: ['true'] }], probe } }, 'running enabled', 3)
  await deploy({}, 'stopped disabled')
})

test('a unit that was enabled before the item stays, also if an earlier item had enabled it', async () => {
  await deploy({ broker }, 'running enabled')
  await deploy({}, 'stopped disabled')
  await runOnNode(`systemctl enable --now ${unit}`)
  await deploy({ broker }, 'running enabled')
  assert.is(await deploy({}, 'running enabled'), '')
})

test('without a record, as after an earlier release, the unit stays, and the warning turns it off', async () => {
  await deploy({ broker }, 'running enabled')
  rmSync(onNode('var/lib/quorate/units'), { recursive: true })
  await deploy({ broker: { ...broker, files: { '/etc/broker/main.conf': 'other\n' } } }, 'running enabled')
  const warning = await deploy({}, 'running enabled')
  await runOnNode(/run: (.*)/.exec(warning)?.[1] ?? 'false')
  assert.is(readState(), 'stopped disabled')
})

test('the unit outlasts a rename, and stops with the last item that uses it', async () => {
  const topic = item('/etc/topics', { onChange: on('reload'), onRemove: on('reload') })
  await deploy({ broker }, 'running enabled')
  await deploy({ queue: broker, topic }, 'running enabled')
  await deploy({ topic }, 'running enabled')
  assert.is(await deploy({}, 'stopped disabled'), '')
  await deploy({ topic }, 'running enabled')
})

test("an item's own unit is disabled while it still has its file, although a command comes first", async () => {
  const onChange = [{ run: ['systemctl', 'enable', '--now', unit] }]
  const seen = `systemctl is-enabled ${unit} >"$QUORATE_ROOT/seen" || :`
  await deploy({ own: { ...ownUnit, onChange, onRemove: [{ run: ['sh', '-c', seen] }] } }, 'running enabled')
  assert.is(await deploy({}, 'stopped disabled'), '')
  assert.not.match(readHostFile(bench, 'n1', 'seen'), 'enabled')
})

test('a unit that was removed by hand does not block the removal of its item', async () => {
  await deploy({ broker }, 'running enabled')
  await runOnNode(
    `systemctl disable --now ${unit}; rm -f /run/sim/units/${unit} /lib/systemd/system/${unit} /usr/lib/systemd/system/${unit}`,
  )
  await deploy({}, 'stopped disabled')
})

test('a unit that only the repair after the steps enables is recorded too', async () => {
  await deploy({ own: ownUnit }, 'stopped disabled')
  await deploy({ own: { ...ownUnit, onChange: on('enable') } }, 'stopped enabled')
  await deploy({}, 'stopped disabled')
})

test.run()

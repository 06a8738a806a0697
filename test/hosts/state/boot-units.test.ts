/** Which units would not start at boot. The real systemctl creates the links, with --root. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import { repairUnitsOnHost } from '../../../scripts/lib/hosts/client/units.ts'
import { listLabUnits, parseUnitCommands, findUnitBootProblems } from '../../../scripts/lib/hosts/state/boot-units.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { addBootUnitActions } from '../../../scripts/lib/engine/step/host-actions.ts'
import { suiteWithHost, type LocalHost } from '../../deployment/local-host.ts'

const wantedBy = (parent: string) => `[Install]\nWantedBy=${parent}\n`
const daemon = wantedBy('multi-user.target')
const unitFiles = {
  'multi-user.target': '',
  'mesh.service': daemon,
  'mesh@.service': wantedBy('mesh.service'),
  'web.service': `${daemon}Alias=www.service\n`,
  'web.socket': wantedBy('sockets.target'),
  'store.target': daemon,
  'disks.target': wantedBy('store.target'),
  'disk@.service': '[Install]\nRequiredBy = disks.target',
  'share.service': `Wants=other.service helper.service\n${daemon}`,
  'helper.service': '',
  'plugin.service': wantedBy('share.service'),
  'once.service': '',
  'report.service': '',
  'report.timer': wantedBy('timers.target'),
  'reboot.target': '[Install]\nAlias=ctrl-alt-del.target\n',
  'hook.service': wantedBy('reboot.target'),
  'nic.service': wantedBy('sys-subsystem-net-devices-eno1.device'),
  'typo.service': wantedBy('multiuser.target'),
  'hen.service': 'Wants=egg.service\n',
  'egg.service': 'Wants=hen.service\n',
  'srv-a\\x2db.mount': daemon,
  'networking.service': daemon,
}
const suite = suiteWithHost(
  'units at boot',
  Object.fromEntries(
    Object.entries(unitFiles).map(([name, text]) => [`/usr/lib/systemd/system/${name}`, `[Unit]\n${text}`]),
  ),
)
const systemctl = '/usr/bin/systemctl'
const test = (name: string, run: (context: { host: LocalHost }) => Promise<void>) =>
  existsSync(systemctl) ? suite(name, run) : suite.skip(`${name} (needs systemctl)`, run)

const splitCommands = (text: string) => (text === '' ? [] : text.split('; ').map((line) => line.split(' ')))
const toActions = (text: string): readonly HostAction[] =>
  splitCommands(text).map((words) => ({ run: words[0] === 'ifreload' ? words : ['systemctl', ...words] }))

function bundleWith(
  actions: string,
  packages: object = { sample: '/usr/bin/sample' },
  probe: readonly object[] = [],
): HostConfigBundle {
  const files = [{ path: '/etc/sample', onChange: { acts: toActions(actions) } }]
  return { parts: [{ probe, needs: { packages }, files }] } as unknown as HostConfigBundle
}

function setUp(host: LocalHost, commands: string): void {
  host.replace('systemctl', `[ "$1" = is-active ] || exec ${systemctl} --root="$QUORATE_ROOT" "$@"`)
  for (const words of splitCommands(commands))
    execFileSync(systemctl, [`--root=${host.root}`, ...words], { stdio: 'pipe' })
}

const inspect = (host: LocalHost, bundle: HostConfigBundle) =>
  inspectHost('host', host.session, { units: [...listLabUnits(bundle).keys()] })
const findProblems = async (host: LocalHost, manifest: HostConfigBundle, target = manifest) =>
  findUnitBootProblems({ ...(await inspect(host, manifest)), manifest }, target)

type Row = readonly [title: string, lab: string, host: string, cause?: string, repair?: string]
// prettier-ignore
const rows: readonly Row[] = [
  ['an enabled unit', 'enable web', 'enable web'],
  ['an instance with its umbrella unit', 'enable mesh@a', 'enable mesh@a mesh'],
  ['a unit that its socket starts', 'reload web', 'enable web.socket'],
  ['a static unit that an enabled unit wants', 'restart helper', 'enable share'],
  ['a static unit that nothing wants', 'start once', ''],
  ['a hook for the shutdown', 'enable hook', 'enable hook'],
  ['a hook for a device', 'enable nic', 'enable nic'],
  ['a cycle of static units', 'start hen', ''],
  ['a unit that the lab disables', 'disable web; restart web', ''],
  ['a unit that the lab stops again', 'start web; stop web', ''],
  ['a job whose timer the lab disables', 'disable report.timer; start report', ''],
  ['a unit of a user', '--user enable web', ''],
  ['a disabled unit', 'enable --now web', '', 'web.service disabled', 'enable web.service'],
  ['a disabled daemon that the lab only reloads', 'reload web', '', 'web.service disabled', 'enable web.service'],
  ['a unit that is enabled until the next boot', 'enable web', 'enable --runtime web', 'web.service disabled', 'enable web.service'],
  ['a disabled umbrella unit', 'enable mesh@a', 'enable mesh@a', 'mesh.service disabled', 'enable mesh.service'],
  ['an umbrella unit that is enabled until the next boot', 'enable mesh@a', 'enable mesh@a; enable --runtime mesh', 'mesh.service disabled', 'enable mesh.service'],
  ['an umbrella unit with an instance that the lab does not name', 'enable mesh@a', 'enable mesh@a mesh@old', 'mesh.service disabled', 'add-wants multi-user.target mesh@a.service'],
  ['an umbrella unit that the lab disables', 'enable --now mesh@a; disable mesh', 'enable mesh@a', 'mesh.service disabled', 'add-wants multi-user.target mesh@a.service'],
  ['a chain of disabled targets', 'enable disk@1', '', 'disk@1.service disabled', 'enable disk@1.service; enable disks.target; enable store.target'],
  ['a disabled target two levels up', 'enable disk@1', 'enable disk@1 disks.target', 'store.target disabled', 'enable store.target'],
  ['a unit that only a disabled daemon starts', 'enable --now plugin', 'enable plugin', 'share.service disabled', 'add-wants multi-user.target plugin.service'],
  ['a disabled timer', 'start report', '', 'report.timer disabled', 'enable report.timer'],
  ['a static unit that only a disabled daemon wants', 'restart helper', '', 'share.service disabled', 'add-wants multi-user.target helper.service'],
  ['a disabled unit with an escaped name', 'enable srv-a\\x2db.mount', '', 'srv-a\\x2db.mount disabled', 'enable srv-a\\x2db.mount'],
  ['interfaces without networking.service', 'ifreload -a', '', 'networking.service disabled', 'enable networking.service'],
  ['a masked unit', 'enable web', 'enable web; mask web', 'web.service masked'],
  ['a masked template', 'enable mesh@a', 'enable mesh@a mesh; mask mesh@.service', 'mesh@a.service masked'],
  ['a masked umbrella unit', 'enable mesh@a', 'enable mesh@a mesh; mask mesh', 'mesh.service masked'],
  ['a removed unit', 'enable gone', '', 'gone.service missing'],
  ['a target that does not exist', 'enable typo', 'enable typo', 'multiuser.target missing'],
]

for (const [title, lab, commands, cause, repair] of rows) {
  const verdict =
    cause === undefined ? 'is not drift' : `is drift, and is ${repair === undefined ? 'left alone' : 'repaired'}`
  test(`${title} ${verdict}`, async ({ host }) => {
    setUp(host, commands)
    const problems = await findProblems(host, bundleWith(lab))
    assert.equal(
      problems.map((each) => [`${each.cause} ${each.kind}`, each.isDrift]),
      cause === undefined ? [] : [[cause, true]],
    )
    const repairs = problems.flatMap((each) => each.repairs)
    if (repair === undefined) return assert.equal(repairs, [])
    const { repaired, unrepaired } = await repairUnitsOnHost(host.session, 'host', repairs)
    assert.equal(unrepaired, [])
    assert.is(repaired.map(({ command }) => command.replace('systemctl ', '')).join('; '), repair)
    assert.equal(await findProblems(host, bundleWith(lab)), [])
  })
}

test('an alias is judged as the unit that it names', async ({ host }) => {
  execFileSync('ln', ['-s', 'share.service', `${host.root}/usr/lib/systemd/system/files.service`])
  assert.is((await findProblems(host, bundleWith('reload files')))[0]?.unit, 'share.service')
  setUp(host, 'enable share')
  assert.equal(await findProblems(host, bundleWith('reload files')), [])
})

test('a disabled unit is not drift if a drop-in of a boot target wants it', async ({ host }) => {
  host.write('/etc/systemd/system/multi-user.target.d/mine.conf', '[Unit]\nWants=web.service\n')
  assert.equal(await findProblems(host, bundleWith('enable web')), [])
})

test('a disabled unit that an item without packages only restarts is neither drift nor repaired', async ({ host }) => {
  const [problem] = await findProblems(host, bundleWith('restart web', {}))
  assert.equal([problem?.isDrift, problem?.repairs], [false, []])
})

test('a disabled unit that a probe requires to be active is drift', async ({ host }) => {
  const probe = { run: ['systemctl', 'is-active', '--quiet', 'web'], exit: [0] }
  assert.is((await findProblems(host, bundleWith('restart web', {}, [probe])))[0]?.isDrift, true)
})

test('a hook for a disabled daemon is neither drift nor repaired', async ({ host }) => {
  setUp(host, 'enable plugin')
  const [problem] = await findProblems(host, bundleWith('enable plugin'))
  assert.equal([problem?.isDrift, problem?.repairs], [false, []])
})

suite('a systemctl call in a script counts unless the script has a condition', () => {
  const scripts = ['systemctl daemon-reload && systemctl enable web', '[ -e /etc/web ] && systemctl enable web']
  assert.equal(
    scripts.map((script) => parseUnitCommands({ run: ['sh', '-c', script] }).length),
    [1, 0],
  )
})

test('a unit that is leaving the lab is not repaired', async ({ host }) => {
  assert.equal(await findProblems(host, bundleWith('enable web'), bundleWith('')), [])
})

test('the step that first enables an instance enables its umbrella unit too', async ({ host }) => {
  const bundle = bundleWith('enable mesh@a; enable web')
  const acts = toActions('enable mesh@a; restart mesh@a')
  assert.equal(addBootUnitActions(acts, await inspect(host, bundle), bundle), [
    ...acts,
    { unit: 'mesh.service', do: 'enable' },
  ])
})

test('inspecting enabled units starts no process', async ({ host }) => {
  setUp(host, 'enable web mesh mesh@a report.timer')
  for (const name of ['grep', 'readlink', 'systemctl']) host.replace(name, 'echo "$0" >>"$QUORATE_ROOT/started"')
  assert.is((await inspect(host, bundleWith('enable web mesh@a report.timer'))).units, undefined)
  assert.is(host.read('/started'), null)
})

test('a repair that fails is reported, and the next one still runs', async ({ host }) => {
  setUp(host, '')
  const repairs = ['gone.service', 'web.service'].map((unit) => ({ command: 'enable', unit }) as const)
  const { repaired, unrepaired } = await repairUnitsOnHost(host.session, 'host', repairs)
  assert.match(unrepaired[0]?.error ?? '', /^exited with 1: .*gone\.service/)
  assert.equal(repaired, [{ command: 'systemctl enable web.service' }])
})

suite.run()

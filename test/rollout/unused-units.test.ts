/** Which units a plan stops when their items go, and what it says about them. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listLabChangeEffects } from '../../scripts/lib/analysis/effects.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { UnitOrigins } from '../../scripts/lib/bundle/item-units.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { buildPlanJsonOutput } from '../../scripts/lib/review/rollout-document.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { mergeSameHostStepsInWave } from '../../scripts/lib/rollout/steps/merge-steps.ts'
import { assertContract } from '../contracts/contract.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { customItemFiles, type CustomItem, type CustomItems } from '../deployment/labs/custom-items.ts'
import { buildGitLabFiles } from '../deployment/labs/git-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

const item = (path: string, more: object = {}): CustomItem => ({
  layer: 'monitoring',
  files: { [path]: 'text\n' },
  ...more,
})
const running = (unit: string) => ({ onChange: ['enable', 'restart'].map((verb) => ({ unit, do: verb })) })
const engine = item('/etc/engine/engine.conf', running('engine.service'))
const stops = ['n1 stop engine.service', 'n1 disable engine.service']

function render(items: CustomItems) {
  const files = { ...buildGitLabFiles(['n1', 'n2'], '', {}), ...customItemFiles({ motd: item('/etc/motd'), ...items }) }
  const lab = parseValidLab(labValuesToSources(files))
  return { lab, rendering: renderLab(lab, renderers, {}).rendering }
}

/** `origins` are those of both nodes. Null if they were not asked. */
function plan(from: CustomItems, to: CustomItems, origins: UnitOrigins | null = { 'engine.service': 'disabled' }) {
  const [before, after] = [render(from), render(to)]
  const changes = listRenderedFileChanges(before.rendering, after.rendering)
  const options = { last: [], ...(origins && { unitOrigins: { n1: origins, n2: origins } }) }
  const result = planRollout(before.rendering, after.rendering, changes, renderers, options)
  if (result.kind === 'refused') throw new Error(JSON.stringify(result))
  const effects = listLabChangeEffects({ before: before.lab, after: after.lab, rollout: result.rollout, renderers })
  assertContract('rollout', buildPlanJsonOutput(result, before.rendering.hosts, after.rendering, effects))
  const writes = result.rollout.waves.flatMap(mergeSameHostStepsInWave).flatMap((step) => step.writes)
  return {
    acts: writes.flatMap(({ host, acts }) =>
      acts.map((act) => `${host} ${'run' in act ? act.run.join(' ') : `${act.do} ${act.unit}`}`),
    ),
    said: effects.flatMap(({ kind, detail }) => (kind.startsWith('unit-') ? detail : [])).join('\n'),
  }
}

test('a plan says that it depends on the record, until the host has been asked', () => {
  assert.equal(plan({ engine }, {}, null).acts, stops)
  assert.match(plan({ engine }, {}, null).said, /^engine.service is stopped and disabled on n1, if the host/)
  assert.match(plan({ engine }, {}).said, /^engine.service is stopped and disabled on n1, because/)
  assert.equal(plan({ engine }, {}, { 'engine.service': 'enabled' }), { acts: [], said: '' })
  assert.equal(plan({ engine }, {}, {}).acts, [])
  assert.match(plan({ engine }, {}, {}).said, 'stays enabled')
})

test('the unit stops only on the host that the item leaves', () => {
  assert.equal(plan({ engine: { ...engine, hosts: ['nodes'] } }, { engine: { ...engine, hosts: ['n2'] } }).acts, stops)
})

test('a unit that its item drops is not restarted for its removed file, and frees its port first', () => {
  const successor = item('/etc/motor.conf', running('motor.service'))
  const expected = [...stops, 'n1 enable motor.service', 'n1 restart motor.service']
  assert.equal(plan({ engine }, { engine: successor }).acts, expected)
  assert.equal(plan({ engine }, { another: successor }).acts, expected)
  assert.equal(plan({ engine }, { renamed: { ...successor, files: { '/etc/motor.conf': 'text\n' } } }).acts, expected)
})

test('the unit stays for each way in which another item can need it', () => {
  const users = [
    item('/etc/a', { onChange: [{ run: ['sh', '-c', 'true && systemctl reload engine'] }] }),
    item('/etc/a', { probe: [{ title: 'it runs', run: ['systemctl', 'is-active', 'engine.service'] }] }),
    item('/etc/a', { onChange: [{ run: ['sh', '-c', 'cd /opt && /usr/bin/engine up'] }] }),
    item('/etc/a', { packages: ['engine.io'] }),
    item('/etc/engine/conf.d/a'),
    item('/etc/systemd/system/engine.service.d/a.conf'),
    { layer: 'monitoring', files: { '/etc/systemd/system/a.service': '[Unit]\nRequires=b.service engine.service\n' } },
  ]
  for (const user of users) assert.equal(plan({ engine, user }, { user }), { acts: [], said: '' }, JSON.stringify(user))
  const unrelated = item('/etc/engineer', { packages: ['engine-tools'], onChange: [{ run: ['echo', 'engine'] }] })
  assert.equal(plan({ engine, unrelated }, { unrelated }).acts, stops)
})

test('the commands of all removed items run while the unit still does', () => {
  const user = item('/etc/a', {
    layer: 'access',
    onChange: [{ run: ['engine', 'up'] }],
    onRemove: [{ run: ['engine', 'down'] }],
  })
  assert.equal(plan({ engine, user }, {}).acts, ['n1 engine down', ...stops])
})

test('a unit that could cost access stays, with a notice', () => {
  const cases: readonly (readonly [string, object])[] = [
    ...[
      'ssh',
      'systemd-networkd',
      'wg-quick@wg0',
      'openvpn-server@home',
      'netbird',
      'ufw',
      'sssd',
      'qemu-guest-agent',
    ].map((name) => [`${name}.service`, {}] as const),
    ['engine.service', { layer: 'vpn' }],
    ['engine.service', { files: { '/etc/wireguard/wg9.conf': 'text\n', '/etc/a': 'text\n' } }],
  ]
  for (const [unit, more] of cases) {
    const { acts, said } = plan({ gone: item('/etc/a', { ...running(unit), ...more }) }, {}, { [unit]: 'disabled' })
    assert.equal(acts, [], unit)
    assert.match(said, 'could cost access')
  }
})

test('an item that goes on to disable its unit, because something else starts it, keeps it running', () => {
  const disabling = { ...engine, onChange: [{ unit: 'engine.service', do: 'disable' }] }
  assert.equal(plan({ engine }, { engine: disabling }).acts, ['n1 disable engine.service'])
})

test('onRemove decides if it turns the unit off or starts it', () => {
  const withOnRemove = (...verbs: readonly string[]) => ({
    engine: { ...engine, onRemove: verbs.map((verb) => ({ unit: 'engine.service', do: verb })) },
  })
  assert.equal(plan(withOnRemove('stop', 'disable'), {}, {}), { acts: stops, said: '' })
  assert.equal(plan(withOnRemove('start'), {}), { acts: ['n1 start engine.service'], said: '' })
  for (const verb of ['stop', 'disable', 'restart']) assert.equal(plan(withOnRemove(verb), {}).acts, stops)
})

test.run()

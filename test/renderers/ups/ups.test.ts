/** The settings, warnings and rollouts of the UPS service. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listUpsDependants } from '../../../renderers/shared/power/power-settings.ts'
import { estimateShutdownSeconds } from '../../../renderers/shared/power/shutdown-time.ts'
import { describeUpsEffects } from '../../../renderers/ups/index.ts'
import { nutPasswordPlaceholder } from '../../../renderers/ups/parts.ts'
import { fillPlaceholders } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { formatMaintenanceReport } from '../../../scripts/lib/review/text/maintenance-text.ts'
import { formatGenerateSecretsHelp } from '../../../scripts/lib/secrets/audit.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { renderLabValues, requireValidLabState } from '../../settings/state.ts'
import { planEdit } from '../../review/everyday-lab.ts'
import { patchService } from '../small-lab-patches.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'

const ups = (keys: string) => patchService('ups', keys)
const external = ups('server: { address: 10.9.0.99, name: ups, user: monuser }, feeds: [nodes], batteryTime: 1h')
const labWith = (...patches: readonly string[]) =>
  buildSmallLab(ups('host: n1, feeds: [nodes], batteryTime: 1h'), ...patches)
const listRules = (lab: LabValues) => listLabProblems(lab).map(({ rule }) => rule)

function listFiles(lab: LabValues, host: string) {
  const { hosts, contents } = renderLabValues(lab)
  return (hosts[host]?.parts ?? []).flatMap(({ files }) =>
    files.map((file) => ({ ...file, text: contents[file.content]! })),
  )
}

function readFile(lab: LabValues, host: string, name: string): string | null {
  const file = listFiles(lab, host).find(({ path }) => path.endsWith(`/${name}`))
  return file === undefined ? null : formatWithPlaceholders(file.text)
}

const readTimer = (lab: LabValues) => Number(/time-is-up (\d+)/.exec(readFile(lab, 'n2', 'upssched.conf') ?? '')?.[1])

test("the lab's own passwords can be generated, and that of an external server cannot", () => {
  const findHelp = (lab: LabValues) => {
    const { secrets } = renderLabValues(lab)
    const ids = Object.keys(secrets).filter((id) => id.startsWith('ups.'))
    return [ids, formatGenerateSecretsHelp(ids, secrets)]
  }
  const help = 'generate the passwords: npx --no-install quorate secrets generate'
  assert.equal(findHelp(labWith()), [['ups.primary', 'ups.secondary'], help])
  assert.equal(findHelp(buildSmallLab(external)), [['ups.password'], null])
})

test('the plan says if the nodes switch to another UPS server', () => {
  const [own, other] = [requireValidLabState(labWith()).lab, requireValidLabState(buildSmallLab(external)).lab]
  assert.equal(
    describeUpsEffects(own, other).map(({ detail }) => detail),
    ['The nodes ask 10.9.0.99 about the UPS, instead of n1.'],
  )
  assert.equal(describeUpsEffects(own, own), [])
})

test('maintenance of the node with the UPS cable warns that the other nodes lose the UPS', () => {
  const { lab } = requireValidLabState(labWith())
  const format = (node: string) => {
    const outcome = {
      operations: [],
      state: null,
      down: [],
      guestNodes: {},
      refusals: [],
      failure: null,
      exit: 0,
    } as const
    const command = { format: 1, lab: lab.name, node, action: 'start', apply: false } as const
    const consequences = { alertsHeldUntil: '', secondFailures: [], withoutUps: listUpsDependants(lab, node) }
    return formatMaintenanceReport({ ...command, ...outcome, ...consequences })
  }
  assert.match(format('n1'), 'a power failure does not shut down n2, n3')
  assert.not.match(format('n2'), 'UPS')
})

test('by default, the shutdown starts after at least a minute and ends with time to spare', () => {
  const shutdown = estimateShutdownSeconds(requireValidLabState(labWith()).lab, ['n1', 'n2', 'n3'])
  const delay = readTimer(labWith())
  assert.ok(delay > 600 && 2 * delay + shutdown <= 3600, `${delay} + ${shutdown}`)
  assert.is(readTimer(labWith(ups('batteryTime: 1m'))), 60)
  assert.is(readTimer(labWith(ups('shutdownAfter: 90s'))), 90)
})

for (const [rule, keys] of [
  ['ups-shutdown-too-late', 'shutdownAfter: 59m'],
  ['ups-battery-too-small', 'batteryTime: 2m'],
  ['ups-battery-too-small', 'batteryTime: 2m, shutdownAfter: 5m'],
] as const) {
  test(`${keys}: the value in the help resolves ${rule}`, () => {
    const problems = listLabProblems(labWith(ups(keys)))
    assert.equal(listRules(labWith(ups(keys))), [rule])
    const [, key, minutes] = /write "(\w+): (\d+)m"/.exec(problems[0]!.help)!
    const rulesWith = (value: number) => listRules(labWith(ups(keys), ups(`${key}: ${value}m`)))
    assert.equal(rulesWith(Number(minutes)), [])
    assert.is(rulesWith(Number(minutes) + (key === 'batteryTime' ? -1 : 1)).length, 1)
  })
}

test('losing quorum is not reported on Proxmox VE 9, or if the other nodes have enough votes', () => {
  const some = ups('feeds: [n1, n2]')
  assert.equal(listRules(labWith(some)), [])
  const version8 = ['lab.yaml: { debian: 12 }', patchService('proxmox', 'version: 8')]
  const votes = (count: number) => patchService('corosync', `cluster: small, links: [lan], votes: { n3: ${count} }`)
  assert.ok(listRules(labWith(some, ...version8, votes(2))).includes('ups-breaks-quorum'))
  assert.not.ok(listRules(labWith(some, ...version8, votes(3))).includes('ups-breaks-quorum'))
})

test('only usbhid-ups gets delays, and ondelay stays the greater one', () => {
  assert.match(readFile(labWith(), 'n1', 'ups.conf')!, 'offdelay = "60"\n  ondelay = "120"')
  assert.match(readFile(labWith(ups('options: { offdelay: 180 }')), 'n1', 'ups.conf')!, 'ondelay = "240"')
  assert.match(readFile(labWith(ups('options: { ondelay: 0 }')), 'n1', 'ups.conf')!, 'ondelay = "0"')
  assert.not.match(readFile(labWith(ups('driver: dummy-ups')), 'n1', 'ups.conf')!, 'delay')
})

test('a node that the UPS does not feed never shuts down, even if it has the cable', () => {
  const lab = labWith(ups('feeds: [n2]'))
  assert.not.match(readFile(lab, 'n1', 'upsmon.conf')!, 'NOTIFYCMD')
  assert.match(readFile(lab, 'n2', 'upsmon.conf')!, 'NOTIFYCMD')
  assert.is(readFile(lab, 'n3', 'upsmon.conf'), null)
})

test('only the fed nodes may connect to the server', () => {
  const lab = labWith(ups('feeds: [n1, n2]'))
  const flows = requireValidLabState(lab).lab.flows?.filter(({ title }) => title === 'ups')
  const traffic = [{ protocol: 'tcp', ports: [3493] }]
  assert.equal(flows, [{ title: 'ups', from: ['10.9.0.2'], network: 'lan', to: ['n1'], traffic }])
  assert.match(readFile(lab, 'n1', 'nut-server.service.d/quorate.conf')!, 'IPAddressAllow=localhost 10.9.0.2\n')
  assert.match(readFile(labWith(ups('feeds: [n1]')), 'n1', 'upsd.conf')!, 'LISTEN 127.0.0.1 ')
})

test('with an existing server, every node is a secondary', () => {
  const lab = labWith(ups('host: null, server: { address: 10.9.0.9, name: qnapups, user: admin }'))
  assert.match(
    readFile(lab, 'n1', 'upsmon.conf')!,
    /^MONITOR qnapups@10\.9\.0\.9:3493 1 admin ".*ups\.password.*" secondary$/m,
  )
  assert.is(readFile(lab, 'n1', 'ups.conf'), null)
})

test('only root and nut can read a password, and no password can change the meaning of its file', () => {
  const files = listFiles(labWith(), 'n1')
  const withSecrets = files.filter(({ text }) => text.some((piece) => typeof piece !== 'string'))
  assert.equal(withSecrets.map(({ path, mode, owner }) => `${path} ${mode} ${owner}`).toSorted(), [
    '/etc/nut/upsd.users 0640 root:nut',
    '/etc/nut/upsmon.conf 0640 root:nut',
  ])
  const fill = (password: string) =>
    fillPlaceholders([nutPasswordPlaceholder('ups.password')], { usedValues: () => [], value: () => password }, {})
  assert.is(fill('ab'), 'ab')
  for (const character of '"\\# =\n') assert.throws(() => fill(`a${character}b`), /contains a/)
  assert.throws(() => fill('two words'), /"ups\.password" .* not allowed in its file: " \\ # space =/)
})

/** Returns the parts of n1 in each wave that changes that node. */
function listWaves(from: LabValues, to: LabValues): readonly (readonly string[])[] {
  const { result } = planEdit(from, to)
  if (result.kind === 'refused') throw new Error(JSON.stringify(result))
  return result.rollout.waves
    .map((steps) => steps.filter(({ writes }) => writes.some(({ host }) => host === 'n1')).map(({ part }) => part))
    .filter(({ length }) => length > 0)
}

test('the shutdown program is on the node when upsmon starts, with or without the power service', () => {
  for (const [part, lab] of [
    ['ups.shutdown', labWith()],
    ['power.shutdown', labWith(patchService('power', 'switchOn: { nodes: The power button }'))],
  ] as const) {
    const waves = listWaves(buildSmallLab(), lab)
    assert.equal(
      waves.flat().filter((id) => id.endsWith('.shutdown')),
      [part],
    )
    assert.ok(waves.at(-1)?.includes('ups.monitor') && waves.at(-1)?.includes('ups.server'), JSON.stringify(waves))
  }
})

test('ups.conf and nut.conf are removed together', () => {
  const wave = listWaves(labWith(), buildSmallLab()).find((parts) => parts.includes('ups.monitor'))
  assert.ok(wave?.includes('ups.server'), JSON.stringify(wave))
})

test('only nodes that monitor the UPS get the module for its alerts', () => {
  const notify = "lab.yaml: { notify: { ops: { webhook: { url: 'https://alerts.example.org/' } } } }"
  const lab = labWith(notify, ups('feeds: [n1, n2]'))
  assert.equal(
    ['n1', 'n2', 'n3'].map((node) => readFile(lab, node, 'notify/ups.py') !== null),
    [true, true, false],
  )
  assert.is(readFile(buildSmallLab(notify), 'n1', 'notify/ups.py'), null)
})

test.run()

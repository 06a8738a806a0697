import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { generateSshKeyPair } from '../../scripts/lib/simulator/ssh-server.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import {
  freshlyInstalledGuestFiles,
  freshlyInstalledNodeFiles,
} from '../../scripts/lib/rehearsal/machines/initial-files.ts'
import { describeRehearsalFault, parseFaultOption } from '../../scripts/lib/rehearsal/fault.ts'
import { parseSamplerOutput, planHostHealthSampling } from '../../scripts/lib/rehearsal/sampling/host-sampler.ts'
import { rehearsalImageAptPackages } from '../../scripts/lib/rehearsal/machines/image.ts'
import { buildRehearsalNetworkTopology } from '../../scripts/lib/rehearsal/machines/topology.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { renderers } from '../../renderers/index.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'

const nodes = ['pve1', 'pve2']

test('--fault is parsed with its host, step and phase, and has defaults for all three', () => {
  assert.equal(parseFaultOption('node-killed:pve2@3.activated', nodes), {
    name: 'node-killed',
    host: 'pve2',
    step: 3,
    phase: 'activated',
  })
  assert.equal(parseFaultOption('deployer-killed', nodes), {
    name: 'deployer-killed',
    host: null,
    step: 1,
    phase: 'armed',
  })
  assert.is(describeRehearsalFault(parseFaultOption('wan-cut:pve1@2', nodes)), 'wan-cut on pve1 at step 2, phase armed')
})

test('a unit fault is injected before the step is armed, unless an earlier phase is given', () => {
  assert.is(parseFaultOption('config-refused', nodes).phase, 'gated')
  assert.is(parseFaultOption('unit-dies@2', nodes).phase, 'gated')
  assert.is(parseFaultOption('unit-dies@2.staged', nodes).phase, 'staged')
})

test('a link fault accepts node names with hyphens, and happens after the rollout unless a step is given', () => {
  const line = { name: 'line-cut', host: 'pve-1-pve-2', ends: ['pve-1', 'pve-2'], phase: 'armed' }
  assert.equal(parseFaultOption('line-cut:pve-1-pve-2', ['pve-1', 'pve-2', 'pve']), { ...line, step: 0 })
  assert.equal(parseFaultOption('line-cut:pve-1-pve-2@2', ['pve-1', 'pve-2', 'pve']), { ...line, step: 2 })
  assert.is(
    describeRehearsalFault(parseFaultOption('line-refused:pve1-pve2', nodes)),
    'line-refused on pve1-pve2 after the rollout',
  )
})

for (const [text, why] of [
  ['line-cut', 'line-cut needs the nodes at both ends'],
  ['line-cut:pve1', '"pve1" does not name two nodes'],
  ['line-cut:pve1-pve1', '"pve1-pve1" does not name two nodes'],
  ['meteor', 'unknown fault "meteor"'],
  ['node-killed:pve9', '"pve9" is not a node'],
  ['node-killed@1.soon', 'unknown phase "soon"'],
  ['node-killed@x', 'unknown fault'],
  ['unit-dies@1.armed', '"armed" is too late for unit-dies'],
  ['config-refused@1.confirmed', '"confirmed" is too late for config-refused'],
] as const) {
  test(`an invalid --fault is refused with exit code 2: ${text}`, () => {
    assert.throws(
      () => parseFaultOption(text, nodes),
      (error: unknown) => error instanceof FailureError && error.exit === 2 && error.failure.what.includes(why),
    )
  })
}

test("a fresh node has its public address, and no address in the lab's own networks", async () => {
  const lab = await loadTestLab('example')
  const key = generateSshKeyPair()
  const [node] = buildRehearsalNetworkTopology([lab]).nodes
  if (node === undefined) throw new Error('no node')
  const files = freshlyInstalledNodeFiles(node, {
    hostKey: key,
    login: { user: 'root', key: key.publicKey },
    ifupdown: true,
    chrony: false,
    authkey: null,
  })
  const interfaces = files.find(({ path }) => path === '/etc/network/interfaces')?.content
  assert.is(
    interfaces,
    `auto lo
iface lo inet loopback

iface eno1 inet manual

auto vmbr0
iface vmbr0 inet static
	address 198.51.100.11/24
	gateway 198.51.100.1
	bridge-ports eno1
	bridge-stp off
	bridge-fd 0
iface vmbr0 inet6 static
	address 2001:db8:1::11/64
	gateway 2001:db8:1::1
`,
  )
  assert.equal(
    files.filter(({ content }) => String(content).includes('10.0.')).map(({ path }) => path),
    [],
  )
  assert.equal(
    files.filter(({ mode }) => mode === 0o600).map(({ path }) => path),
    ['/etc/ssh/ssh_host_ed25519_key', '/root/.ssh/authorized_keys'],
  )
})

test("a guest's default gateway is the virtual router", async () => {
  const key = generateSshKeyPair()
  const [guest] = buildRehearsalNetworkTopology([await loadTestLab('example')]).guests
  if (guest === undefined) throw new Error('no guest')
  const files = freshlyInstalledGuestFiles(guest, {
    hostKey: key,
    login: { user: 'root', key: key.publicKey },
    ifupdown: false,
    chrony: false,
    authkey: null,
  })
  assert.match(String(files.find(({ path }) => path.endsWith('10-eth0.network'))?.content), 'Gateway=10.0.1.1\n')
})

test("an image has the base packages and those that its hosts' services need, and no others", async () => {
  const { rendering } = renderLab(await loadTestLab('example'), renderers, {})
  const of = (kind: string) =>
    rehearsalImageAptPackages(Object.values(rendering.hosts).filter((bundle) => bundle.kind === kind))
  assert.equal(of('guest'), [
    'bind9-dnsutils',
    'dbus',
    'dnsmasq',
    'iproute2',
    'openssh-server',
    'procps',
    'systemd',
    'systemd-sysv',
  ])
  assert.ok(of('node').includes('tinc'))
  assert.not.ok(of('node').includes('dnsmasq'))
})

test("a host is sampled with its members' local probes, and not with probes that depend on other hosts", async () => {
  const { rendering } = renderLab(await loadTestLab('example'), renderers, {})
  const [own] = planHostHealthSampling(rendering.hosts['pve1']?.groups ?? []).filter(({ host }) => host === 'pve1')
  const runs = own?.members.flatMap(({ probes }) => probes.map(({ run }) => run[0])) ?? []
  assert.ok(runs.includes('corosync-quorumtool'))
  assert.not.ok(runs.includes('ping'))
})

test("the sampler's output gives one sample per member and pass, and a truncated pass is ignored", () => {
  const probe = (run: readonly string[]) => ({ title: run.join(' '), run, exit: [0], withinSeconds: 0 })
  const questions = {
    host: 'a',
    members: [
      { id: 'one@a', probes: [probe(['x'])] },
      { id: 'two@a', probes: [probe(['x']), probe(['y', 'z'])] },
    ],
    agreements: [
      { group: 'g', agreement: { title: 'who', run: ['y', 'z'], pick: '^owner (\\S+)', across: 'one' as const } },
    ],
  }
  const text =
    '\u001e10.00 0 0\nfine\n\u001e10.10 1 1\nowner me\n\u001e11.00 0 0\n\n\u001e11.10 1 0\nnobody\n\u001e12.00 0'
  const { series, agreementHistories } = parseSamplerOutput(text, questions, 1000)
  assert.equal(
    series.map(({ id, samples }) => [id, samples]),
    [
      [
        'one@a',
        [
          { at: 11_100, isUp: true },
          { at: 12_100, isUp: true },
        ],
      ],
      [
        'two@a',
        [
          { at: 11_100, isUp: false },
          { at: 12_100, isUp: true },
        ],
      ],
    ],
  )
  assert.equal(agreementHistories[0]?.readings, [
    { at: 11_100, value: 'me' },
    { at: 12_100, value: '' },
  ])
})

test('the output of one "systemctl is-active" call for several units gives each unit its own sample', () => {
  const active = (unit: string) => ({
    title: unit,
    run: ['systemctl', 'is-active', unit],
    exit: [0],
    stdout: '^(?:active|reloading)$',
    withinSeconds: 0,
  })
  const members = ['one', 'two', 'three'].map((id) => ({ id, probes: [active(id)] }))
  const text = '\u001e1.00 0 0\nactive\nfailed\nreloading\n\u001e2.00 0 3\ninactive\nfailed\n\u001e3.00'
  const { series } = parseSamplerOutput(text, { host: 'a', members, agreements: [] }, 0)
  assert.equal(
    series.map(({ id, samples }) => [id, samples.map(({ isUp }) => isUp)]),
    [
      ['one', [true, false]],
      ['two', [false, false]],
      ['three', [true, false]],
    ],
  )
})

test.run()

/**
 * Applies a series of changes to a guest that a deployment created, on simulated hosts. Each change is applied
 * immediately, deferred to the guest's next start, or refused. No change ever creates, replaces or removes the guest or
 * one of its disks.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { normalizeGuestConfig } from '../../../renderers/shared/guests/view.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { openHostSession } from '../../../scripts/lib/hosts/session.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { mergeSshRoutes } from '../../../scripts/lib/ssh/routes.ts'
import { inspectFilesOnHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const test = suite<{ bench: TestBench; held: LabRendering }>('changes to a guest')

interface Change {
  readonly what: string
  /** Settings to add to guests/wiki.yaml. Earlier settings are kept. */
  readonly says?: Readonly<Record<string, string | null>>
  readonly create?: Readonly<Record<string, string | null>>
  readonly files?: Readonly<Record<string, string | null>>
  /** A manual action on the node before the deployment. */
  readonly first?: (bench: TestBench) => void
  /** "next start" means that the change is only reported. */
  readonly kind: 'live' | 'restart' | 'next start' | 'refused' | 'nothing'
  readonly more?: Partial<DeployRequest>
  /** Must match the guest's configuration afterwards, or the error message if the change is refused. */
  readonly shows?: RegExp
  readonly lacks?: RegExp
}

const confOn = (bench: TestBench, node = 'pve1') => join(bench.lab.folder('pve1'), `etc/pve/nodes/${node}/lxc/110.conf`)
const second = {
  'networks.yaml': `public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
inner: { carrier: physical, subnets: [10.0.3.0/24], bridge: vmbr1 }
`,
}
const nodes = Object.fromEntries(
  [1, 2].map((id) => [
    `nodes/pve${id}.yaml`,
    `id: ${id}\naddresses:\n  public: { port: eno1, address: 192.0.2.1${id}, gateway: 192.0.2.1 }\n  inner: { port: eno2, address: 10.0.3.1${id} }\n`,
  ]),
)

const expectedResults: Readonly<Record<Change['kind'], string>> = {
  live: 'applied without a restart',
  restart: 'applied with a restart',
  'next start': 'pending until the next start',
  refused: 'the run fails',
  nothing: 'no effect',
}

const changes: readonly Change[] = [
  { what: 'cores', create: { cores: '2' }, kind: 'live', shows: /^cores: 2$/m },
  { what: 'more memory', says: { memory: '2GiB' }, kind: 'live', shows: /^memory: 2048$/m },
  {
    what: 'less memory than it uses',
    says: { memory: '1GiB' },
    first: ({ lab }) => setMemoryUsage(lab.folder('pve1'), 1500),
    kind: 'refused',
    shows: /container 110 uses 1500 MiB.* 1024 MiB.*pct shutdown 110/,
  },
  {
    what: 'less memory, but more than it uses',
    says: { memory: '1GiB' },
    first: ({ lab }) => setMemoryUsage(lab.folder('pve1'), 300),
    kind: 'live',
    shows: /^memory: 1024$/m,
  },
  {
    what: 'a setting that pct silently fails to apply',
    create: { swap: '1GiB' },
    first: ({ lab }) => writeFileSync(join(lab.folder('pve1'), 'run/sim/fails-to-set'), 'got timeout'),
    kind: 'refused',
    shows: /guest 110 does not have the new setting \(--swap 1024\): got timeout/,
  },
  {
    what: 'swap',
    first: ({ lab }) => rmSync(join(lab.folder('pve1'), 'run/sim/fails-to-set')),
    create: { swap: '1GiB' },
    kind: 'live',
    shows: /^swap: 1024$/m,
  },
  { what: 'a larger disk', create: { disk: '12GiB' }, kind: 'live', shows: /^rootfs: .*size=12G$/m },
  {
    what: 'a disk that cannot grow, although pct exits 0',
    create: { disk: '13GiB' },
    first: ({ lab }) => writeFileSync(join(lab.folder('pve1'), 'run/sim/fails-to-resize'), 'File too large'),
    kind: 'refused',
    shows: /rootfs of guest 110 did not grow to 13G: File too large/,
  },
  {
    what: 'a smaller disk',
    first: ({ lab }) => rmSync(join(lab.folder('pve1'), 'run/sim/fails-to-resize')),
    create: { disk: '10GiB' },
    kind: 'refused',
    shows: /would shrink from 12 to 10 GiB/,
  },
  {
    what: 'removing the disk size from the lab',
    create: { disk: null },
    kind: 'nothing',
    shows: /^rootfs: .*size=12G$/m,
  },
  {
    what: 'a mount point that cannot be hotplugged',
    create: { mounts: '{ /opt: { disk: 1GiB } }' },
    first: ({ lab }) => writeFileSync(join(lab.folder('pve1'), 'run/sim/fails-to-hotplug'), 'no loop device'),
    kind: 'refused',
    shows: /unable to hotplug mp0: no loop device/,
  },
  {
    first: (bench) => {
      assert.not.match(readFileSync(confOn(bench), 'utf8'), 'pve:pending')
      rmSync(join(bench.lab.folder('pve1'), 'run/sim/fails-to-hotplug'))
    },
    what: 'an additional mount point',
    create: { mounts: '{ /srv: { disk: 4GiB } }' },
    kind: 'live',
    shows: /^mp0: local-lvm:vm-110-disk-1,mp=\/srv,backup=1,size=4G$/m,
  },
  {
    what: 'a mount point whose path sorts before an existing one',
    create: { mounts: '{ /srv: { disk: 4GiB }, /data: { disk: 1GiB, backup: false } }' },
    kind: 'live',
    shows: /^mp0: .*mp=\/srv.*\nmp1: .*mp=\/data,size=1G$/m,
  },
  {
    what: 'a larger mount point',
    create: { mounts: '{ /srv: { disk: 5GiB }, /data: { disk: 1GiB, backup: false } }' },
    kind: 'live',
    shows: /^mp0: .*size=5G$/m,
  },
  {
    what: 'excluding a mount point from backups',
    create: { mounts: '{ /srv: { disk: 5GiB, backup: false }, /data: { disk: 1GiB, backup: false } }' },
    kind: 'next start',
    shows: /^\[pve:pending\]\nmp0: local-lvm:vm-110-disk-1,mp=\/srv,size=5G$/m,
  },
  {
    what: 'a larger mount point with another change pending',
    create: { mounts: '{ /srv: { disk: 6GiB, backup: false }, /data: { disk: 1GiB, backup: false } }' },
    kind: 'live',
    shows: /^mp0: .*,backup=1,size=6G$/m,
  },
  {
    what: 'matching the size of a manually grown mount point with another change pending',
    first: (bench) => runOnNode(bench, 'pct resize 110 mp0 7G'),
    create: { mounts: '{ /srv: { disk: 7GiB, backup: false }, /data: { disk: 1GiB, backup: false } }' },
    kind: 'nothing',
    shows: /^mp0: .*,backup=1,size=7G$/m,
  },
  {
    what: 'cores, after a restart has applied the pending change of a resized mount point',
    first: (bench) => runOnNode(bench, 'pct reboot 110'),
    create: { cores: '3' },
    kind: 'live',
    shows: /^mp0: local-lvm:vm-110-disk-1,mp=\/srv,size=7G$/m,
    lacks: /^\[pve:pending\]/m,
  },
  {
    what: 'removing the mount points from the lab',
    create: { mounts: null },
    kind: 'nothing',
    shows: /^mp1: .*mp=\/data/m,
  },
  {
    what: 'features',
    create: { features: '[keyctl, nesting]' },
    kind: 'restart',
    shows: /^features: keyctl=1,nesting=1$/m,
    lacks: /^\[pve:pending\]/m,
  },
  {
    what: 'features, while restarts are postponed',
    create: { features: '[nesting]' },
    more: { postponeRestarts: true },
    kind: 'next start',
    shows: /^\[pve:pending\]\nfeatures: nesting=1$/m,
  },
  {
    what: 'features of a guest that HA has moved to another node',
    first: (bench) => move(bench, 'pve1', 'pve2'),
    create: { features: '[keyctl]' },
    kind: 'restart',
    shows: /^features: keyctl=1$/m,
    lacks: /^\[pve:pending\]/m,
  },
  {
    what: 'features of a guest with "restart: false"',
    create: { features: '[fuse, nesting]', restart: 'false' },
    kind: 'next start',
    shows: /^\[pve:pending\]\nfeatures: fuse=1,nesting=1$/m,
  },
  { what: 'turning off start at boot', create: { boot: 'false' }, kind: 'live', shows: /^onboot: 0$/m },
  { what: 'order', create: { order: '3' }, kind: 'live', shows: /^startup: order=3$/m },
  {
    what: 'adding a tag',
    says: { tags: '[web]' },
    kind: 'live',
    shows: /^tags: web$/m,
  },
  { what: 'removing all tags', says: { tags: null }, kind: 'live', lacks: /^tags:/m },
  { what: 'another template', create: { template: 'debian-12-standard' }, kind: 'nothing' },
  { what: 'another storage', create: { storage: 'fast' }, kind: 'nothing' },
  { what: 'a title', says: { title: 'All that we know' }, kind: 'nothing' },
  {
    what: 'an additional network whose name sorts before the existing one',
    first: ({ lab }) => writeFileSync(join(lab.folder('pve2'), 'run/sim/bridges'), 'vmbr0\nvmbr1\n'),
    files: { ...second, ...nodes },
    says: { addresses: '{ inner: 10.0.3.110, public: 192.0.2.110 }' },
    kind: 'live',
    shows: /^net0: .*bridge=vmbr0.*\nnet1: name=eth1,bridge=vmbr1,hwaddr=\S{17},ip=10\.0\.3\.110\/24,type=veth$/m,
  },
  {
    what: 'removing a network',
    says: { addresses: '{ public: 192.0.2.110 }' },
    kind: 'live',
    shows: /^net0: .*bridge=vmbr0/m,
    lacks: /^net1:/m,
  },
  {
    what: 'another address, next to a manually added NIC in a VLAN of the same bridge',
    first: (bench) => runOnNode(bench, 'pct set 110 --net1 name=eth1,bridge=vmbr0,tag=20,ip=10.20.0.5/24', 'pve2'),
    says: { addresses: '{ public: 192.0.2.111 }' },
    kind: 'live',
    shows:
      /^net0: .*ip=192\.0\.2\.111\/24.*\nnet1: name=eth1,bridge=vmbr0,hwaddr=\S{17},ip=10\.20\.0\.5\/24,tag=20,type=veth$/m,
  },
  {
    what: 'another VMID',
    says: { vmid: '120' },
    kind: 'refused',
    shows: /wiki is container 110 and cannot be changed to container 120/,
  },
  {
    what: 'changing a container into a VM',
    says: { type: 'vm' },
    create: { image: 'local:import/x.qcow2', cores: null, swap: null, template: null, features: null, mounts: null },
    kind: 'refused',
    shows: /wiki is container 110 and cannot be changed to VM 110/,
  },
  {
    what: 'cores, and setting "node" to the node that the guest was already moved to',
    says: { node: 'pve2' },
    create: { cores: '4' },
    kind: 'live',
    shows: /^cores: 4$/m,
  },
]

/** Moves the guest to another node. Its disks stay in place, because they are not local to one node. */
function move(bench: TestBench, from: string, to: string): void {
  mkdirSync(join(confOn(bench, to), '..'), { recursive: true })
  renameSync(confOn(bench, from), confOn(bench, to))
  const [old, next] = [from, to].map((node) => join(bench.lab.folder(node), 'run/guests')) as [string, string]
  mkdirSync(next, { recursive: true })
  renameSync(join(old, '110'), join(next, '110'))
}

/** Runs a command on the node, as an administrator would. */
function runOnNode({ lab }: TestBench, words: string, node = 'pve1'): void {
  const [program = '', ...more] = words.split(' ')
  const env = { ...process.env, QUORATE_ROOT: lab.folder(node) }
  const { status, stderr } = spawnSync('/bin/sh', [join(lab.folder('pve1'), '../.lab/bin', program), ...more], {
    env,
    encoding: 'utf8',
  })
  assert.is(status, 0, stderr)
}

/** Sets the memory usage that the node reports for the container. */
function setMemoryUsage(folder: string, mebibytes: number): void {
  const file = join(folder, 'run/sim/api/nodes/pve1/lxc/110/status/current.json')
  mkdirSync(join(file, '..'), { recursive: true })
  writeFileSync(file, JSON.stringify({ mem: mebibytes * 1024 * 1024 }))
}

const disksOf = (bench: TestBench) => {
  const folder = join(bench.lab.folder('pve1'), 'run/volumes')
  return new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]))
}

test.before(async (context) => {
  context.held = renderGuestLab()
  context.bench = await startTestBench(renderGuestLab(), 20, renderers, {
    proxmox: 'clustered',
    uncreatedGuests: ['wiki'],
  })
  const { exit, failure } = await context.bench.deploy(context.held)
  assert.is(exit, 0, JSON.stringify(failure))
})
test.after(async ({ bench }) => {
  await bench.close()
})

const first = { type: 'lxc', vmid: '110', node: 'pve1', work: 'wiki', addresses: '{ public: 192.0.2.110 }' }
let said: Readonly<Record<string, string>> = first
let created: Readonly<Record<string, string>> = {}
let files: Readonly<Record<string, string | null>> = {}
/** Keys that are already pending until the guest's next start. */
const waiting = new Set<string>()

const merged = (old: Readonly<Record<string, string>>, more: Readonly<Record<string, string | null>> = {}) =>
  Object.fromEntries(Object.entries({ ...old, ...more }).filter((pair): pair is [string, string] => pair[1] !== null))

test("import normalizes a guest's configuration in the same way as the host script", async ({ bench, held }) => {
  const path = '/etc/pve/nodes/pve1/lxc/110.conf'
  const session = openHostSession(bench.connect, mergeSshRoutes(held, {}), 'asking', bench.lab.clock)
  try {
    const { texts } = await inspectFilesOnHost('pve1', session, [], [path])
    assert.match(texts[path] ?? '', /^card\/vmbr0: ip=192\.0\.2\.110\/24\ndisk: 8G$/m)
    const lines = (text: string) => text.split('\n').toSorted()
    assert.equal(lines(normalizeGuestConfig(readFileSync(confOn(bench), 'utf8'))), lines(texts[path] ?? ''))
  } finally {
    session.close()
  }
})

for (const change of changes) {
  test(`${change.what}: ${expectedResults[change.kind]}`, async (context) => {
    const { bench, held } = context
    const before = disksOf(bench)
    const [nowSaid, nowCreated] = [merged(said, change.says), merged(created, change.create)]
    const lines = [
      ...Object.entries(nowSaid).map(([key, value]) => `${key}: ${value}`),
      `create: { ${Object.entries(nowCreated)
        .map(([key, value]) => `${key}: ${value}`)
        .join(', ')} }`,
    ]
    const nowFiles = { ...files, ...change.files }
    const target = renderGuestLab({ ...nowFiles, 'guests/wiki.yaml': `${lines.join('\n')}\n` })
    change.first?.(bench)
    // Waits until a manually restarted guest is up again.
    if (change.first !== undefined) await bench.lab.clock.sleep(10_000)
    bench.events.length = 0
    const previousRoutes = Object.fromEntries(Object.values(held.hosts).map(({ host, way }) => [host, way]))
    const bootId = () => readFileSync(join(bench.lab.folder('wiki'), 'proc/sys/kernel/random/boot_id'), 'utf8')
    const boot = bootId()
    const outcome = await bench.deploy(target, { previousRoutes, ...change.more })
    const conf = [confOn(bench), confOn(bench, 'pve2')]
      .filter((file) => existsSync(file))
      .map((file) => readFileSync(file, 'utf8'))
    assert.is(conf.length, 1)
    const text = change.kind === 'refused' ? (outcome.failure?.what ?? '') : (conf[0] ?? '')
    if (change.shows !== undefined) assert.match(text, change.shows)
    if (change.lacks !== undefined) assert.not.match(text, change.lacks)
    assert.is(outcome.exit === 0, change.kind !== 'refused', JSON.stringify(outcome.failure))
    const notices = bench.events.flatMap((event) => (event.kind === 'waiting' ? [event.detail] : []))
    const keys = notices.flatMap((detail) => /changes to (.*) take effect/.exec(detail)?.[1]?.split(', ') ?? [])
    const fresh = keys.filter((key) => !waiting.has(key))
    assert.is(fresh.length > 0, change.kind === 'next start', notices.join('; '))
    if (change.kind === 'restart') waiting.clear()
    for (const key of fresh) waiting.add(key)
    const planned = bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
    const restarts = change.kind === 'restart' ? ['wiki'] : []
    assert.equal(
      planned.flatMap((step) => step.restarts ?? []),
      restarts,
    )
    assert.is(bootId() !== boot, change.kind === 'restart')
    const after = disksOf(bench)
    assert.equal(
      [...before].filter(([name, word]) => after.get(name) !== word),
      [],
      'every disk is unchanged',
    )
    assert.not(
      bench.events.some(({ kind }) => kind === 'guest'),
      'no guest is created, started or stopped',
    )
    if (change.kind === 'refused') return
    ;[said, created, files, context.held] = [nowSaid, nowCreated, nowFiles, target]
  })
}

test.run()

/** The folders and devices that containers get from their nodes, on simulated hosts. */
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { newGuestConfigPaths, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const test = suite('missing folders and devices')
let bench: TestBench

const at = (path: string) => hostFilePath(bench, 'pve1', path)
const config = () => readHostFile(bench, 'pve1', newGuestConfigPaths.wiki)
const lab = (create: object, files: Readonly<Record<string, string>> = {}) =>
  renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify({
      type: 'lxc',
      vmid: 110,
      node: 'pve1',
      addresses: { public: '192.0.2.110' },
      create,
    }),
    ...files,
  })
const bind = (...sources: string[]) => ({
  bindMounts: Object.fromEntries(sources.map((source, index) => [`/m${index}`, { source }])),
})
const customFile = (path: string) => ({
  'services/custom.yaml': `seed: { title: Seed, hosts: [pve1], layer: monitoring, files: [${path}] }\n`,
  [`files/pve1${path}`]: 'text\n',
})
const films = "/tank/Bob's films"

async function assertDryRunRefuses(create: object, ...texts: string[]) {
  const { failure } = await bench.deploy(lab(create), { apply: false })
  assertFailure(failure, 'guest-path-missing', texts)
  return failure?.next ?? ''
}

async function listWarnings(...args: Parameters<TestBench['deploy']>): Promise<string> {
  bench.events.length = 0
  await expectSuccess(bench.deploy(...args))
  return bench.events.flatMap((event) => (event.kind === 'warning' ? [event.detail] : [])).join('\n')
}

test.before.each(async () => {
  bench = await startTestBench(lab({}), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] })
})
test.after.each(() => bench.close())

async function deployWithFilms() {
  mkdirSync(at(films), { recursive: true })
  await expectSuccess(bench.deploy(lab(bind(films))))
}

test('the dry run refuses a new container whose folder or device its node lacks', async () => {
  assert.match(await assertDryRunRefuses(bind(films), `pve1 has no folder ${films}`), /mkdir -p ['"]/)
  mkdirSync(at(films), { recursive: true })
  symlinkSync('tank', at('pool'))
  assert.is(await assertDryRunRefuses(bind("/pool/Bob's films"), 'symbolic link'), `write  source: "${films}"`)
  writeFileSync(at('tank/file'), '')
  await assertDryRunRefuses(bind('/tank/file'), 'is not a folder')
  await assertDryRunRefuses({ devices: { '/dev/kfd': {} } }, 'has no device /dev/kfd')
  mkdirSync(at('dev/dri'), { recursive: true })
  await assertDryRunRefuses({ devices: { '/dev/dri': {} } }, 'not a device')
})

test('a folder that the steps may provide is checked right before the creation', async () => {
  const wrong = lab(bind('/srv/other'), customFile('/srv/seed/a'))
  assert.match(String((await bench.deploy(wrong, { apply: false })).unchecked), 'no folder /srv/other')
  assertFailure((await bench.deploy(wrong)).failure, 'guest-path-missing', ['/srv/other'])
  assert.not(existsSync(at(newGuestConfigPaths.wiki)) || existsSync(at('srv/other')))
  await expectSuccess(bench.deploy(lab(bind('/srv/seed'), customFile('/srv/seed/a'))))
  await deployWithFilms()
})

test('a mount that is added to a running container is checked, also right before its step', async () => {
  await deployWithFilms()
  const before = config()
  await assertDryRunRefuses(bind(films, '/tank/music'), '/tank/music')
  const { failure } = await bench.deploy(lab(bind(films, '/tank/music'), customFile('/srv/seed/b')))
  assertFailure(failure, 'guest-path-missing', ['/tank/music'])
  assert.is(config(), before)
})

test('a shared folder that a node of a failover lacks gets a warning', async () => {
  await deployWithFilms()
  // Only the plan of the guest comes from the lab with HA, so that the run has no other steps.
  const create = { bindMounts: { '/m0': { source: films, shared: true } } }
  const service = 'version: 9\nha: { resources: { wiki: {} } }\n'
  const files = { 'services/proxmox.yaml': service, 'services/corosync.yaml': 'cluster: pair\nlinks: [public]\n' }
  const { guests = {} } = lab(create, files)
  const target = { ...lab({ bindMounts: create.bindMounts }), guests }
  assert.match(
    await listWarnings(target, { apply: false }),
    `wiki cannot start on pve2 while pve2 has no folder ${films}`,
  )
})

test('an unchanged mount is checked only for a restart, and a change that waits gets a warning', async () => {
  await deployWithFilms()
  rmSync(at(films), { recursive: true })
  assert.is(await listWarnings(lab({ ...bind(films), cores: 2 }), { apply: false }), '')
  await assertDryRunRefuses({ ...bind(films), features: ['keyctl'] }, films)
  const waiting = lab({ ...bind('/tank/later'), restart: false })
  assert.match(await listWarnings(waiting, { apply: false }), 'no folder /tank/later')
})

test('a stopped container gets the mount, with a warning', async () => {
  await deployWithFilms()
  rmSync(at('run/guests/110'))
  assert.match(
    await listWarnings(lab(bind(films, '/tank/music'))),
    'wiki cannot start again while pve1 has no folder /tank/music',
  )
  assert.match(config(), '/tank/music')
})

test.run()

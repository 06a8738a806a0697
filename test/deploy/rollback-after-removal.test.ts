/** A failed run is rolled back completely, whatever its commit stops or starts managing. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../deployment/bench.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'

type LabFiles = Readonly<Record<string, string | null>>

const config = 'etc/pve/nodes/pve1/qemu-server/131.conf'
const mail = (keys: object = {}) =>
  JSON.stringify({
    type: 'vm',
    vmid: 131,
    node: 'pve1',
    memory: '1GiB',
    addresses: { public: '192.0.2.131' },
    create: { image: 'local:import/debian.qcow2', cores: 2 },
    ...keys,
  })
const base: LabFiles = {
  'guests/wiki.yaml': null,
  'guests/mail.yaml': mail(),
  'services/hosts.yaml': 'network: public\nhosts: [nodes]\n',
  'services/proxmox.yaml': 'version: 9\nstorage: { isos: { dir: /srv/isos, content: [iso] } }\n',
}
const render = (files: LabFiles = {}) => renderGuestLab({ ...base, ...files })

function onDeployedLab(files: LabFiles, run: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: ['mail'] } as const
  return useAndClose(startTestBench(render(), 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(render()))
    if (Object.keys(files).length > 0) await expectSuccess(bench.deploy(render(files)))
    await run(bench)
  })
}

/** Deploys the changes together with a later step that fails. */
async function failAfter(bench: TestBench, files: LabFiles, more: Partial<DeployRequest> = {}): Promise<void> {
  const later = {
    'services/custom.yaml': 'late: { title: A late step, hosts: [nodes], layer: access, files: [/etc/late] }\n',
    'files/nodes/etc/late': 'late\n',
  }
  const outcome = await bench.deploy(withFailingProbe(render({ ...files, ...later }), 'custom'), more)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.now ?? '', 'rolled back, so all hosts are in their previous state')
}

async function assertAt(bench: TestBench, files: LabFiles = {}): Promise<void> {
  assert.equal((await expectSuccess(bench.deploy(render(files)))).steps, [])
}

const readConfig = (bench: TestBench) => readHostFile(bench, 'pve1', config)

test('after a rollback, a guest that the failed commit removed is managed again, without a change or reboot', () =>
  onDeployedLab({}, async (bench) => {
    writeFileSync(hostFilePath(bench, 'pve1', config), `${readConfig(bench)}\n[PENDING]\nsockets: 2\n`)
    const read = () => [config, 'run/guests/131', 'etc/hosts'].map((path) => readHostFile(bench, 'pve1', path))
    const before = read()
    await failAfter(bench, { 'guests/mail.yaml': null })
    assert.equal(read(), before)
    assert.match(readHostFile(bench, 'pve1', 'var/lib/quorate/files'), config)
    await failAfter(bench, { 'guests/mail.yaml': mail({ create: undefined }) })
    assert.equal(read(), before)
    await assertAt(bench)
  }))

test('after a rollback, a removed guest keeps its manual edit, which is drift again', () =>
  onDeployedLab({}, async (bench) => {
    const edited = readConfig(bench).replace('cores: 2', 'cores: 6')
    writeFileSync(hostFilePath(bench, 'pve1', config), edited)
    await failAfter(bench, { 'guests/mail.yaml': null })
    assert.is(readConfig(bench), edited)
    assert.match((await bench.deploy(render())).failure?.what ?? '', config)
  }))

test('a guest that was destroyed before it left the lab does not stop the rollback', () =>
  onDeployedLab({}, async (bench) => {
    rmSync(hostFilePath(bench, 'pve1', config))
    await failAfter(bench, { 'guests/mail.yaml': null })
    assert.not(existsSync(hostFilePath(bench, 'pve1', config)))
    assertFailure((await bench.deploy(render())).failure, 'guest-missing')
  }))

test('after a rollback, the entries of a service that the failed commit removed are managed again', () =>
  onDeployedLab({}, async (bench) => {
    const before = readHostFile(bench, 'pve1', 'etc/pve/storage.cfg')
    await failAfter(bench, { 'guests/mail.yaml': null, 'services/proxmox.yaml': null })
    assert.is(readHostFile(bench, 'pve1', 'etc/pve/storage.cfg'), before)
    await assertAt(bench)
  }))

test('after a rollback, the files of a removed service keep their manual edits, which are drift again', () =>
  onDeployedLab({}, async (bench) => {
    writeFileSync(hostFilePath(bench, 'pve1', 'etc/hosts'), '127.0.0.1 edited\n')
    rmSync(hostFilePath(bench, 'pve2', 'etc/hosts'))
    await failAfter(bench, { 'services/hosts.yaml': null })
    assert.is(readHostFile(bench, 'pve1', 'etc/hosts'), '127.0.0.1 edited\n')
    assert.not(existsSync(hostFilePath(bench, 'pve2', 'etc/hosts')))
    assert.match((await bench.deploy(render())).failure?.next ?? '', /pve1:\/etc\/hosts.*pve2:\/etc\/hosts/)
  }))

test('settings that the failed commit began to manage get their previous values', () => {
  const unmanaged = { 'guests/mail.yaml': mail({ create: undefined, memory: undefined }) }
  const few = { 'guests/mail.yaml': mail({ create: { existing: true }, memory: undefined }) }
  return onDeployedLab(unmanaged, async (bench) => {
    const before = readConfig(bench)
    const larger = { 'guests/mail.yaml': mail({ memory: '3GiB', create: { existing: true, disk: '9GiB' } }) }
    await failAfter(bench, larger)
    assert.is(readConfig(bench), before.replace('size=8G', 'size=9G'))
    await expectSuccess(bench.deploy(render(few)))
    await failAfter(bench, larger)
    assert.is(readConfig(bench), before.replace('size=8G', 'size=9G'))
  })
})

test("a rollback restores a guest's other settings, but a grown disk stays, and does not block the revert", () => {
  const create = (disk: string) => ({ image: 'local:import/debian.qcow2', cores: 2, disk })
  return onDeployedLab({ 'guests/mail.yaml': mail({ create: create('8GiB') }) }, async (bench) => {
    const before = readConfig(bench)
    const larger = { 'guests/mail.yaml': mail({ memory: '3GiB', create: create('9GiB') }) }
    await failAfter(bench, larger)
    assert.is(readConfig(bench), before.replace('size=8G', 'size=9G'))
    const smaller = { 'guests/mail.yaml': mail({ create: create('8GiB') }) }
    await assertAt(bench, smaller)
    assert.is(readConfig(bench), before.replace('size=8G', 'size=9G'))
    await expectSuccess(bench.deploy(render(larger)))
    assert.is(readConfig(bench), before.replace('size=8G', 'size=9G').replace('memory: 1024', 'memory: 3072'))
    await assertAt(bench, larger)
  })
})

test('a rollback restores the settings of a migrated guest on its new node', () =>
  onDeployedLab({}, async (bench) => {
    const before = readConfig(bench)
    const moved = config.replace('pve1', 'pve2')
    // The migration itself, which precedes the steps.
    for (const path of [moved, 'run/guests/131']) {
      mkdirSync(hostFilePath(bench, 'pve2', `${path}/..`), { recursive: true })
      renameSync(hostFilePath(bench, 'pve1', path.replace('pve2', 'pve1')), hostFilePath(bench, 'pve2', path))
    }
    await failAfter(bench, { 'guests/mail.yaml': mail({ node: 'pve2', memory: '3GiB' }) })
    assert.is(readHostFile(bench, 'pve2', moved), before)
    await expectSuccess(bench.deploy(render({ 'guests/mail.yaml': mail({ node: 'pve2', memory: '3GiB' }) })))
    assert.match(readHostFile(bench, 'pve2', moved), 'memory: 3072\n')
  }))

test('a rollback restores the settings of a renamed guest', () =>
  onDeployedLab({}, async (bench) => {
    const before = readConfig(bench)
    const connect: TestBench['connect'] = (host, ...rest) => bench.connect(host === 'post' ? 'mail' : host, ...rest)
    await failAfter(bench, { 'guests/mail.yaml': null, 'guests/post.yaml': mail({ memory: '3GiB' }) }, { connect })
    assert.is(readConfig(bench), before)
  }))

test.run()

/** A creation that failed continues with the lab's current settings, and protection never prevents a change of the lab. */
import { appendFileSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { withFailingProbe } from '../../deployment/labs/small-lab.ts'
import { newGuestConfigPaths, renderNewGuestsLab as render } from '../../deployment/labs/guest-lab.ts'

type Guest = keyof typeof newGuestConfigPaths

function withoutGuests(lab: LabRendering, run: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: Object.keys(lab.guests ?? {}) } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), (bench) => {
    for (const folder of ['tnak', 'tank/media', 'tank/films'])
      mkdirSync(hostFilePath(bench, 'pve1', folder), { recursive: true })
    return run(bench)
  })
}

const readConfig = (bench: TestBench, guest: Guest) => readHostFile(bench, 'pve1', newGuestConfigPaths[guest])
const readVolumes = (bench: TestBench) =>
  readdirSync(hostFilePath(bench, 'pve1', 'run/volumes')).map((name) =>
    readHostFile(bench, 'pve1', `run/volumes/${name}`),
  )

/** The guest does not start while its configuration matches `pattern`. */
async function failToStart(bench: TestBench, lab: LabRendering, pattern: string): Promise<void> {
  writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/fails-to-start'), `${pattern}\n`)
  assertFailure((await bench.deploy(lab)).failure, 'guest-create-failed', ['startup'])
}

const bind = (source: string) => ({ bindMounts: { '/media': { source } } })
const protection = { options: { protection: true } }

test('a VM whose first start failed gets the corrected settings, and keeps its disks and its MAC address', () => {
  const disks = { scsi1: { disk: '2GiB' } }
  const first = render({ shop: { memory: '64GiB', create: { disks, options: { hugepages: 1024, numa: true } } } })
  return withoutGuests(first, async (bench) => {
    await failToStart(bench, first, 'memory: 65536')
    const [volumes, nic] = [readVolumes(bench), /^net0: .*/m.exec(readConfig(bench, 'shop'))?.[0] ?? 'net0']
    await expectSuccess(bench.deploy(render({ shop: { memory: '3000MiB', create: { cpu: 'host', disk: '9GiB' } } })))
    const config = readConfig(bench, 'shop')
    for (const line of ['memory: 3000\n', 'cpu: host\n', 'size=9G\n', 'scsi1: ', nic]) assert.match(config, line)
    assert.not.match(config, /hugepages|PENDING/)
    assert.equal(readVolumes(bench), volumes)
  })
})

test('when a creation continues, a setting removed from the lab gets its default, but manual changes stay', () => {
  const first = render({ shop: { memory: '64GiB', create: { options: { balloon: 0 } } } })
  return withoutGuests(first, async (bench) => {
    await failToStart(bench, first, 'memory: 65536')
    const edited = readConfig(bench, 'shop').replace('x86-64-v2-AES', 'kvm64').replace('balloon: 0', 'balloon: 512')
    writeFileSync(hostFilePath(bench, 'pve1', newGuestConfigPaths.shop), `${edited}kvm: 0\n`)
    await expectSuccess(bench.deploy(render({ shop: {} })))
    for (const line of ['memory: 2048', 'cpu: kvm64', 'balloon: 512', 'kvm: 0'])
      assert.match(readConfig(bench, 'shop'), `${line}\n`)
  })
})

test("a continued creation removes the lab's wrong bind mount even after a second failure, and keeps a manual one", () => {
  const first = render({ wiki: { create: { ...bind('/tnak'), ...protection } } })
  return withoutGuests(first, async (bench) => {
    await failToStart(bench, first, '/tnak')
    appendFileSync(hostFilePath(bench, 'pve1', newGuestConfigPaths.wiki), 'mp5: /own,mp=/own\n')
    const invalid = render({ wiki: { create: { options: { bogus: 1 } } } })
    assertFailure((await bench.deploy(invalid)).failure, 'guest-create-failed', ['bogus'])
    await expectSuccess(bench.deploy(render({ wiki: { create: { mounts: { '/srv': { disk: '1GiB' } } } } })))
    assert.not.match(readConfig(bench, 'wiki'), /tnak|protection/)
    assert.match(readConfig(bench, 'wiki'), /mp=\/srv[^]*^mp5: \/own/m)
  })
})

test('a new guest whose VLAN is corrected keeps its only NIC', () => {
  const lab = render({ wiki: {} })
  const plan = lab.guests!['wiki']!
  const commands = plan.commands.map((args) => args.map((arg) => arg.replace(/^name=eth0.*/, '$&,tag=20')))
  const settings = plan.settings!.map((line) => line.replace('vmbr0', 'vmbr0/20'))
  return withoutGuests(lab, async (bench) => {
    await failToStart(bench, { ...lab, guests: { wiki: { ...plan, commands, settings } } }, 'tag=20')
    const nics = () => readConfig(bench, 'wiki').match(/^net.*/gm)
    const untagged = nics()?.map((nic) => nic.replace(',tag=20', ''))
    await expectSuccess(bench.deploy(lab))
    assert.equal(nics(), untagged)
  })
})

test('a guest that was being created at an interruption keeps running, and gets its files from the next run', () => {
  const lab = render({ wiki: { memory: '1GiB' } })
  return withoutGuests(lab, async (bench) => {
    const controller = new AbortController()
    const report = ({ kind }: DeployEvent) => {
      if (kind === 'guest') controller.abort()
    }
    const { failure, hosts } = await bench.deploy(lab, { report, interruption: controller.signal })
    assert.is(failure?.code, 'run-interrupted')
    assert.match(hosts['wiki']?.detail ?? '', /^created on pve1; steps? [\d, ]+ not started$/)
    assert.ok(existsSync(hostFilePath(bench, 'pve1', 'run/guests/110')))
    await expectSuccess(bench.deploy(lab))
  })
})

test('a guest that was stopped after a rollback starts with the settings of the next commit', () => {
  const first = render({ wiki: { memory: '1GiB' } })
  return withoutGuests(first, async (bench) => {
    const obstacle = hostFilePath(bench, 'wiki', 'etc/hosts')
    mkdirSync(obstacle, { recursive: true })
    writeFileSync(`${obstacle}/own`, 'own\n')
    const { operations, hosts } = await bench.deploy(first)
    assert.is(operations?.find(({ id }) => id === 'stop-new-guest:wiki')?.outcome, 'done')
    assert.match(hosts['wiki']?.detail ?? '', 'created on pve1; shut down')
    assert.is(readHostFile(bench, 'pve1', 'etc/pve/quorate/guests/110'), 'stopped wiki\n')
    rmSync(obstacle, { recursive: true })
    await expectSuccess(bench.deploy(render({ wiki: { memory: '2GiB' } })))
    assert.match(readConfig(bench, 'wiki'), 'memory: 2048\n')
  })
})

test('a new protected container gets its bind mount, which can change only if the protection is turned off', () => {
  const first = render({ wiki: { create: { ...bind('/tank/media'), ...protection } } })
  return withoutGuests(first, async (bench) => {
    await expectSuccess(bench.deploy(first))
    assert.match(readConfig(bench, 'wiki'), /^mp0: \/tank\/media,[^]*^protection: 1$/m)
    const refused = await bench.deploy(render({ wiki: { create: { ...bind('/tank/films'), ...protection } } }))
    assert.equal([refused.exit, refused.failure?.what.includes('protection mode enabled')], [3, true])
    const options = { protection: false }
    await expectSuccess(bench.deploy(render({ wiki: { create: { ...bind('/tank/films'), options } } })))
    assert.match(readConfig(bench, 'wiki'), /^mp0: \/tank\/films,[^]*^protection: 0$/m)
  })
})

test('a step that protects a container and changes its bind mount can be rolled back', () => {
  const first = render({ wiki: { create: bind('/tank/media') } })
  return withoutGuests(first, async (bench) => {
    await expectSuccess(bench.deploy(first))
    const before = readConfig(bench, 'wiki')
    const next = render({ wiki: { create: { ...bind('/tank/films'), ...protection } } })
    const { exit, failure } = await bench.deploy(withFailingProbe(next, 'proxmox.guest.wiki'))
    assert.is(exit, 3, JSON.stringify(failure))
    assert.is(readConfig(bench, 'wiki'), before)
  })
})

for (const guest of ['wiki', 'shop'] as const)
  test(`${guest} gets its corrected address after it has started but was unreachable`, () => {
    const right = render({ [guest]: {} })
    return withoutGuests(right, async (bench) => {
      const timeout = new FailureError(
        { code: 'host-unreachable', what: 'timeout', where: guest, now: '', next: '' },
        4,
      )
      const path = hostFilePath(bench, 'pve1', newGuestConfigPaths[guest])
      const isCutOff = () => !existsSync(path) || readConfig(bench, guest).includes('192.0.2.99')
      const connect: TestBench['connect'] = (host, ...route) =>
        host === guest && isCutOff() ? Promise.reject(timeout) : bench.connect(host, ...route)
      const wrong = render({ [guest]: { addresses: { public: '192.0.2.99' } } })
      assertFailure((await bench.deploy(wrong, { connect })).failure, 'guest-unreachable')
      const volumes = readVolumes(bench)
      await expectSuccess(bench.deploy(right, { connect }))
      assert.equal(readVolumes(bench), volumes)
    })
  })

test.run()

/** Whole deployments that move or rename a guest, on simulated hosts. */
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync, existsSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { createSshLoginError } from '../../../scripts/lib/ssh/connect-errors.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const relocatesGuests = true
const withNodes = (first: LabRendering, use: (bench: TestBench) => Promise<void>) =>
  useAndClose(startTestBench(first, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }), use)
const guestFile = (type: string, node: string, more: string) =>
  `type: ${type}\nvmid: 110\nnode: ${node}\naddresses: { public: 192.0.2.110 }\n${more}\n`
const containerLab = (node: string, more: string) =>
  renderGuestLab({
    'guests/wiki.yaml': guestFile('lxc', node, more),
    'services/hosts.yaml': null,
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
    'services/proxmox.yaml': 'version: 9\nstorage:\n  tank: { zfspool: tank, content: [rootdir] }\n',
  })

test('a container with "survives" migrates in one commit with a bandwidth limit, and a failed migration is reported', () => {
  const lab = (node: string) => containerLab(node, 'create: { storage: tank }\nsurvives: { node: 15m }')
  return withNodes(lab('pve1'), async (bench) => {
    const onNode = (path: string) => hostFilePath(bench, 'pve1', path)
    await expectSuccess(bench.deploy(lab('pve1'), { acceptOutage: ['watchdog'], adopt: true }))
    writeFileSync(hostFilePath(bench, 'pve2', 'run/sim/bridges'), 'vmbr0\n')
    writeFileSync(onNode('run/sim/fails-to-migrate'), 'migration aborted\n')
    assertFailure((await bench.deploy(lab('pve2'), { relocatesGuests })).failure, 'guest-migration-failed', [
      'migration aborted',
    ])
    rmSync(onNode('run/sim/fails-to-migrate'))
    writeFileSync(onNode('run/sim/replicating'), '5\n')
    await expectSuccess(bench.deploy(lab('pve2'), { relocatesGuests }))
    assert.ok(existsSync(onNode('etc/pve/nodes/pve2/lxc/110.conf')))
    assert.is(readFileSync(onNode('run/sim/tasks'), 'utf8'), '110 vzmigrate migration aborted\n110 vzmigrate OK\n')
    assert.is(readFileSync(onNode('run/sim/migration-limit'), 'utf8'), 'migration=10240\n')
  })
})

test('a migration waits for the step that limits its bandwidth, and the next run retries it if it then fails', () => {
  const lab = (node: string) => containerLab(node, 'create: { storage: tank }')
  const withHa = (node: string) => containerLab(node, 'create: { storage: tank }\nsurvives: { node: 15m }')
  const request = { acceptOutage: ['watchdog'], adopt: true, relocatesGuests }
  return withNodes(lab('pve1'), async (bench) => {
    const onNode = (path: string) => hostFilePath(bench, 'pve1', path)
    await expectSuccess(bench.deploy(lab('pve1'), request))
    writeFileSync(hostFilePath(bench, 'pve2', 'run/sim/bridges'), 'vmbr0\n')
    mkdirSync(onNode('etc/pve/ha'), { recursive: true })
    writeFileSync(onNode('etc/pve/ha/resources.cfg'), 'ct: 110\n\tstate started\n')
    const planned = await expectSuccess(bench.deploy(withHa('pve2'), { ...request, apply: false }))
    assert.is(planned.operations?.find(({ id }) => id === 'migrate-guest:wiki')?.when, 'after-rollout')
    assert.match(planned.unchecked?.join('\n') ?? '', /^wiki: whether the steps remove .*full speed/)

    const config = onNode('etc/pve/nodes/pve1/lxc/110.conf')
    const unlocked = () => readFileSync(config, 'utf8').replace('lock: backup\n', '')
    const lockAfterLastStep = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'confirmed' && event.step === event.steps)
        writeFileSync(config, `lock: backup\n${unlocked()}`)
    }
    const blocked = await bench.deploy(withHa('pve2'), { ...request, report: lockAfterLastStep })
    assertFailure(blocked.failure, 'guest-migration-blocked', ['locked'])
    assert.match(blocked.failure?.now ?? '', 'the confirmed steps remain applied')

    writeFileSync(config, unlocked())
    const moved = await expectSuccess(bench.deploy(withHa('pve2'), request))
    assert.match(moved.hosts['wiki']?.detail ?? '', 'migrated from pve1 to pve2')
    assert.is(readFileSync(onNode('run/sim/migration-limit'), 'utf8'), 'migration=10240\n')
  })
})

test('a snapshot on LVM-thin blocks a migration, also in the dry run, before the container is shut down', () => {
  const lab = (node: string) => containerLab(node, 'create: { storage: local-lvm }')
  return withNodes(lab('pve1'), async (bench) => {
    await expectSuccess(bench.deploy(lab('pve1'), { adopt: true }))
    const snapshot = '\n[before-update]\nrootfs: local-lvm:vm-110-disk-0,size=8G\n'
    appendFileSync(hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve1/lxc/110.conf'), snapshot)
    for (const apply of [false, true])
      assertFailure((await bench.deploy(lab('pve2'), { apply, relocatesGuests })).failure, 'guest-migration-blocked', [
        '"before-update"',
      ])
    assert.not.ok(existsSync(hostFilePath(bench, 'pve1', 'run/sim/tasks')))
  })
})

test('a cloud-init volume on the target blocks a migration, until it is freed as advised', () => {
  const lab = (node: string) =>
    renderGuestLab({
      'guests/wiki.yaml': guestFile('vm', node, "create: { image: 'local:import/debian.qcow2', storage: tank }"),
      'services/hosts.yaml': null,
      'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
      'services/proxmox.yaml': 'version: 9\nstorage:\n  tank: { zfspool: tank, content: [images] }\n',
    })
  return withNodes(lab('pve1'), async (bench) => {
    const onTarget = (path: string) => hostFilePath(bench, 'pve2', path)
    await expectSuccess(bench.deploy(lab('pve1'), { adopt: true }))
    writeFileSync(onTarget('run/sim/bridges'), 'vmbr0\n')
    mkdirSync(onTarget('run/volumes'), { recursive: true })
    writeFileSync(onTarget('run/volumes/tank.vm-110-cloudinit'), '')

    for (const apply of [false, true]) {
      const { failure } = await bench.deploy(lab('pve2'), { apply, relocatesGuests })
      assertFailure(failure, 'guest-migration-blocked', ['cloud-init volume'])
      assert.is(failure?.next, 'run "pvesm free tank:vm-110-cloudinit" on pve2; then deploy again')
    }

    rmSync(onTarget('run/volumes/tank.vm-110-cloudinit'))
    await expectSuccess(bench.deploy(lab('pve2'), { relocatesGuests }))
    assert.ok(existsSync(onTarget('etc/pve/nodes/pve2/qemu-server/110.conf')))
  })
})

test('a VM that a killed run renamed but did not reboot is rebooted by the next run', () => {
  const file = guestFile('vm', 'pve1', "create: { image: 'local:import/debian.qcow2' }")
  const [before, renamed] = [
    renderGuestLab({ 'guests/wiki.yaml': file }),
    renderGuestLab({ 'guests/wiki.yaml': null, 'guests/docs.yaml': file }),
  ]
  return withNodes(before, async (bench) => {
    const path = hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve1/qemu-server/110.conf')
    const readBoot = () => readFileSync(hostFilePath(bench, 'pve1', 'run/guests/110'), 'utf8')
    await expectSuccess(bench.deploy(before))
    const boot = readBoot()
    // This is what "qm set 110 --name docs" leaves; the contract table has the row.
    writeFileSync(
      path,
      `${readFileSync(path, 'utf8').replace('name: wiki', 'name: docs')}\n[special:cloudinit]\nname: wiki\n`,
    )
    const connect: typeof bench.connect = (host, ...rest) => bench.connect(host === 'docs' ? 'wiki' : host, ...rest)
    await expectSuccess(bench.deploy(renamed, { connect, relocatesGuests }))
    assert.is.not(readBoot(), boot)
    assert.not.match(readFileSync(path, 'utf8'), 'special:cloudinit')
  })
})

test('the rename of a stopped VM does not advise starting it if another machine answers at its address', () => {
  const file = guestFile('vm', 'pve1', "create: { image: 'local:import/debian.qcow2' }")
  const lab = (name: string) =>
    renderGuestLab({ 'services/hosts.yaml': null, 'guests/wiki.yaml': null, [`guests/${name}.yaml`]: file })
  return withNodes(lab('wiki'), async (bench) => {
    await expectSuccess(bench.deploy(lab('wiki')))
    rmSync(hostFilePath(bench, 'pve1', 'run/guests/110'))
    const renameWith = async (reason: Error) => {
      const connect: typeof bench.connect = (host, ...rest) =>
        host === 'docs' ? Promise.reject(reason) : bench.connect(host, ...rest)
      return (await bench.deploy(lab('docs'), { connect, relocatesGuests })).failure
    }
    const loginError = (cause: object) => createSshLoginError('docs', '192.0.2.110', 'root', cause)
    assertFailure(await renameWith(loginError(new Error('connect EHOSTUNREACH'))), 'guest-rename-refused', [
      'is stopped',
    ])
    const rejected = loginError(new Error('All configured authentication methods failed'))
    assert.is((await renameWith(rejected))?.what, rejected.failure.what)
  })
})

test.run()

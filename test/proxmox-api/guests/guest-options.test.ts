/** Guest options are set with Proxmox VE's own tools, on the node where each guest currently is. */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderSharedFileLab, sharedFileRenderer, type SharedFileSettings } from '../../deployment/labs/shared-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const test = suite<{ bench: TestBench }>('options of guests')

/** Defaults to n1, where the lab places the guests. */
const fileOf = (vmid: number, node = 'n1') => `nodes/${node}/qemu-server/${vmid}.conf`
const options = (vmid: number, text: string, more: Partial<SharedFileSettings> = {}): SharedFileSettings => ({
  name: fileOf(vmid),
  text,
  own: { by: 'keys', waits: true },
  ...more,
})
const placeOf = ({ lab }: TestBench, path: string) => join(lab.folder('n2'), path)
const read = (bench: TestBench, name: string) => readFileSync(placeOf(bench, `etc/pve/${name}`), 'utf8')

function write(bench: TestBench, path: string, text: string): void {
  mkdirSync(dirname(placeOf(bench, path)), { recursive: true })
  writeFileSync(placeOf(bench, path), text)
}

test.before(async (context) => {
  context.bench = await startTestBench(renderSharedFileLab(options(200, 'vga: std\n')), 40, [sharedFileRenderer], {
    proxmox: 'clustered',
  })
})
test.after(async ({ bench }) => {
  await bench.close()
})

async function deployed(bench: TestBench, wanted: SharedFileSettings): Promise<readonly string[]> {
  bench.events.length = 0
  await expectSuccess(bench.deploy(renderSharedFileLab(wanted)))
  return bench.events.flatMap((event) => (event.kind === 'waiting' ? [event.detail] : []))
}

test('a migrated guest gets its options on its current node, and keeps its other settings', async ({ bench }) => {
  write(bench, `etc/pve/${fileOf(201, 'n2')}`, 'cores: 2\nscsi0: local:201/disk.raw\nvga: std\n\n[before]\nvga: std\n')
  const refused = await bench.deploy(renderSharedFileLab(options(201, 'vga: qxl\n')))
  assertFailure(refused.failure, 'unmanaged-files')
  await deployed(bench, options(201, 'usb0: spice\n'))
  const conf = 'cores: 2\nscsi0: local:201/disk.raw\nusb0: spice\nvga: std\n\n[before]\nvga: std\n'
  assert.is(read(bench, fileOf(201, 'n2')), conf)
  const again = await bench.deploy(renderSharedFileLab(options(201, 'usb0: spice\n')))
  assert.equal([again.exit, again.steps], [0, []])
  // The guest migrates back, and the lab places it on another node. Neither requires a change.
  renameSync(placeOf(bench, `etc/pve/${fileOf(201, 'n2')}`), placeOf(bench, `etc/pve/${fileOf(201)}`))
  const moved = await bench.deploy(renderSharedFileLab({ ...options(201, 'usb0: spice\n'), name: fileOf(201, 'n2') }))
  assert.equal([moved.exit, moved.steps], [0, []])
  await deployed(bench, { ...options(201, 'usb1: spice\n'), name: fileOf(201, 'n2') })
  assert.is(read(bench, fileOf(201)), conf.replace('usb0', 'usb1'))
})

test('a running guest is not restarted; its pending options are reported, and are not drift', async ({ bench }) => {
  write(bench, `etc/pve/${fileOf(202)}`, 'cores: 2\n')
  write(bench, '../n1/run/guests/202', '')
  const said = await deployed(bench, options(202, 'onboot: 1\nvga: qxl\n'))
  const waits = 'VM 202 is running, so changes to vga take effect at its next start: qm reboot 202'
  assert.equal(said, [waits])
  const { hosts } = await queryLabDriftStatus(
    renderSharedFileLab(options(202, 'onboot: 1\nvga: qxl\n')),
    [],
    bench.connect,
  )
  assert.equal(
    [hosts['n1']?.pending, hosts['n2']?.pending],
    [[waits], []],
    'status reports it for as long as it is pending',
  )
  assert.is(read(bench, fileOf(202)), 'cores: 2\nonboot: 1\n\n[PENDING]\nvga: qxl\n')
  const again = await bench.deploy(renderSharedFileLab(options(202, 'onboot: 1\nvga: qxl\n')))
  assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure))
  await deployed(bench, options(202, 'vga: std\n'))
  assert.is(read(bench, fileOf(202)), 'cores: 2\n\n[PENDING]\nvga: std\n')
})

test('the pending options of a migrated guest are reported once, and name the node that has it', async ({ bench }) => {
  write(bench, `etc/pve/${fileOf(209, 'n2')}`, 'cores: 2\n')
  write(bench, '../n2/run/guests/209', '')
  const lab = options(209, 'vga: qxl\n')
  const only209 = (lines: readonly string[] = []) => lines.filter((line) => line.startsWith('VM 209 '))
  const change = 'so changes to vga take effect at its next start: qm reboot 209'
  assert.equal(only209(await deployed(bench, lab)), [`VM 209 is running on n2, ${change}`])
  // Both nodes manage the file here, so both know of the change.
  const { hosts } = await queryLabDriftStatus(renderSharedFileLab(lab), [], bench.connect)
  assert.equal([only209(hosts['n1']?.pending), only209(hosts['n2']?.pending)], [[], [`VM 209 is running, ${change}`]])
})

test("a rollback restores a guest's options, and keeps an option that was set concurrently", async ({ bench }) => {
  write(bench, `etc/pve/${fileOf(203)}`, 'cores: 2\n')
  const conf = placeOf(bench, `etc/pve/${fileOf(203)}`)
  const fails = ['sh', '-c', `grep -q onboot ${conf} || { echo 'onboot: 1' >>${conf}; exit 1; }`]
  const failed = await bench.deploy(renderSharedFileLab(options(203, 'vga: qxl\n', { fails })))
  assert.is(failed.exit, 3, JSON.stringify(failed.failure))
  assert.is(read(bench, fileOf(203)), 'cores: 2\nonboot: 1\n')
})

test('an option that Proxmox VE rejects is reported with its message, and the guest is unchanged', async ({
  bench,
}) => {
  const conf = 'cores: 2\n'
  write(bench, `etc/pve/${fileOf(204)}`, conf)
  const failed = await bench.deploy(renderSharedFileLab(options(204, 'virtio1: local:1,ssd=1\n')))
  assert.is(failed.exit, 3, JSON.stringify(failed.failure))
  assert.match(
    failed.failure?.what ?? '',
    /204\.conf cannot be written: 400 Parameter verification failed\. virtio1: invalid/,
  )
  assert.is(read(bench, fileOf(204)), conf)
})

test('a deployment waits for a locked guest', async ({ bench }) => {
  write(bench, `etc/pve/${fileOf(206)}`, 'cores: 2\nlock: backup\n')
  const report = (event: DeployEvent) => {
    if (event.kind === 'waiting' && event.detail.includes('qm 206 is locked (backup)'))
      write(bench, `etc/pve/${fileOf(206)}`, 'cores: 2\n')
  }
  const { exit, failure } = await bench.deploy(renderSharedFileLab(options(206, 'vga: qxl\n')), { report })
  assert.is(exit, 0, JSON.stringify(failure))
  assert.is(read(bench, fileOf(206)), 'cores: 2\nvga: qxl\n')
})

test('a guest configuration that cannot be parsed does not count as up to date', async ({ bench }) => {
  write(bench, `etc/pve/${fileOf(207)}`, 'cores: 2\n')
  const awk = join(dirname(bench.lab.folder('n1')), '.lab/bin/awk')
  writeFileSync(awk, '#!/bin/sh\ncase "$*" in *folder=*) exit 2 ;; esac\nexec /usr/bin/awk "$@"\n', { mode: 0o755 })
  try {
    const { exit, failure } = await bench.deploy(renderSharedFileLab(options(207, 'vga: qxl\n')))
    assert.is(exit, 4)
    assert.match(failure?.what ?? '', 'cannot process the guest configurations')
  } finally {
    rmSync(awk)
  }
  assert.is(read(bench, fileOf(207)), 'cores: 2\n')
})

test("the rollback of a guest's options is reported as failed while /etc/pve is not mounted", async ({ bench }) => {
  const conf = placeOf(bench, `etc/pve/${fileOf(205)}`)
  const version = placeOf(bench, 'etc/pve/.version')
  write(bench, `etc/pve/${fileOf(205)}`, 'cores: 2\n')
  const fails = ['sh', '-c', `! grep -q vga ${conf} || { mv ${conf} ${conf}.hidden; rm -f ${version}; exit 1; }`]
  const failed = await bench.deploy(renderSharedFileLab(options(205, 'vga: qxl\n', { fails })))
  assert.match(failed.failure?.now ?? '', /rollback failed: .* cannot be written: \/etc\/pve is not mounted/)
  renameSync(`${conf}.hidden`, conf)
  assert.is(read(bench, fileOf(205)), 'cores: 2\nvga: qxl\n')
})

test.run()

/** Follows the advice that detaches a disk or destroys a guest, on simulated hosts. test/proxmox/ has the real programs. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { everydayLab, planEdit } from '../review/everyday-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { startTestBench } from './bench.ts'
import { renderGuestLab } from './labs/guest-lab.ts'
import {
  proxmoxFile,
  wikiConfig,
  wikiFile,
  withBackedUpLab,
  type RecoveryBench,
} from '../procedures/restore/recovery-bench.ts'

const readStatus = async (bench: RecoveryBench) =>
  JSON.stringify((await bench.run(runStatusCommand, { host: [] })).document)

test('the suggested commands detach the disk of a protected container, so that a bind mount can replace it', () =>
  withBackedUpLab(async (bench) => {
    const commit = (protection: boolean, create: object) =>
      bench.commit({ 'guests/wiki.yaml': wikiFile({ create: { options: { protection }, ...create } }) })
    await commit(true, { mounts: { '/srv': { disk: '2GiB' } } })
    assert.is((await bench.deploy()).failure, null)
    const bindMounts = { '/srv': { source: '/tank' } }
    bench.write('pve1', 'tank/film', '')
    await commit(true, { bindMounts })
    const { failure } = await bench.deploy()
    assertFailure(failure, 'hardware-conflict')
    const next = failure?.next ?? ''
    for (const command of next.match(/pct [^;]*/g) ?? []) bench.sh('pve1', command)
    await commit(!next.includes('write  protection: false'), { bindMounts })
    assert.is((await bench.deploy()).failure, null)
    assert.match(bench.read('pve1', wikiConfig), '/tank,mp=/srv')
  }))

test('status prints the commands that unlock, unprotect and destroy a removed guest, and they remove its record', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({ 'guests/wiki.yaml': null, 'guests/shop.yaml': null, 'services/hosts.yaml': null })
    await bench.commit({ 'services/proxmox.yaml': proxmoxFile({ pools: undefined }) })
    assert.match(await readStatus(bench), 'its disks: deploy this lab;')
    assert.is((await bench.deploy()).failure, null)
    bench.write('pve1', wikiConfig, `lock: backup\nprotection: 1\n${bench.read('pve1', wikiConfig)}`)
    const status = await readStatus(bench)
    assert.not.match(status, 'deploy this lab')
    const commands = status.match(/pct \w+ 110[^\\]*/g) ?? []
    assert.match(commands.join(), /^pct unlock.*--protection 0,pct destroy/)
    for (const command of commands.toSpliced(1, 0, 'pct stop 110'))
      bench.sh('pve1', command.replace(' /etc/', ' ./etc/'))
    assert.equal([bench.read('pve1', wikiConfig), bench.read('pve1', 'etc/pve/quorate/guests/110')], ['', ''])
  }))

test('status does not suggest destroying another guest that has taken the VMID of a removed one', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({ 'guests/shop.yaml': null })
    assert.match(await readStatus(bench), 'qm destroy 120')
    bench.write('pve2', 'etc/pve/nodes/pve2/qemu-server/120.conf', 'name: photos\n')
    assert.not.match(await readStatus(bench), 'qm destroy 120')
  }))

test('a guest that is destroyed so that its node can join is not recreated empty', () => {
  const blog = { type: 'lxc', vmid: 111, node: 'pve2', addresses: { public: '192.0.2.111' }, create: {} }
  const files = { 'guests/blog.yaml': JSON.stringify(blog) }
  const cluster = renderGuestLab({ ...files, 'services/corosync.yaml': 'cluster: home\nlinks: [public]\n' })
  const started = startTestBench(cluster, 50, renderers, { proxmox: 'as-installed', uncreatedGuests: ['wiki', 'blog'] })
  return useAndClose(started, async (bench) => {
    assert.is((await bench.deploy(renderGuestLab(files))).failure, null)
    const { failure } = await bench.deploy(cluster)
    assertFailure(failure, 'node-has-guests')
    const root = bench.lab.folder('pve2')
    const env = { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root }
    execFileSync('/bin/sh', ['-ec', 'pct stop 111; pct destroy 111'], { env })
    while (bench.lab.node('blog').reachable()) await bench.lab.clock.sleep(2000)
    assertFailure((await bench.deploy(cluster)).failure, 'guest-missing')
    const without = failure?.next.match(/(?<=--without )\w+/g) ?? []
    assert.is((await bench.deploy(cluster, { without })).failure, null)
    assert.ok(existsSync(join(root, 'etc/pve/corosync.conf')))
    assert.not(existsSync(join(root, 'etc/pve/nodes/pve2/lxc/111.conf')))
  })
})

const disks = { scsi1: { disk: '1GiB' } }
const options = { protection: true }
// prettier-ignore
const edits: readonly (readonly [guest: string, from: object, to: object, expected: RegExp])[] = [
  ['docker', { disks }, { disks: null }, /run: qm set 111 --delete scsi1$/],
  ['docker', { disks, options }, { disks: null }, /run: qm set 111 --protection 0 && qm set 111 --delete scsi1; qm set 111 --protection 1$/],
  ['docker', { disks, options }, { disks: null, options: null }, /run: qm set 111 --protection 0 && qm set 111 --delete protection,scsi1$/],
  ['docker', { options }, { bootDisk: 'sata0' }, /--protection 0 && qm set 111 --delete scsi0 .*--protection 1$/],
  ['wiki', { options }, { privileged: true }, /loses its snapshots.*--protection 0 && pct restore 110 .*--protection 1$/],
  ['wiki', { storage: 'local-zfs' }, { storage: 'tank' }, /while the container is shut down.*pct move-volume 110 rootfs tank/],
  ['wiki', { storage: 'local-zfs', options }, { storage: 'tank' }, /Omit --delete 1 .*--protection 0 && pct move-volume 110 .*--protection 1$/],
]

for (const [guest, from, to, expected] of edits)
  test(`the plan's command works for ${guest}: ${JSON.stringify(from)} to ${JSON.stringify(to)}`, () => {
    const patch = (lab: LabValues, create: object) =>
      applyMergePatch(lab, { [`guests/${guest}.yaml`]: { survives: null, create: { ...create } } })
    const before = patch(everydayLab, from)
    const { effects } = planEdit(before, patch(before, to))
    assert.match(effects.find(({ kind }) => kind === 'edit-ignored')?.detail ?? '', expected)
  })

test.run()

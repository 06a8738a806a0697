/** Follows the advice of restore and restore-test with whole command lines, on simulated hosts. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runCommandLine } from './labs/cli-lab.ts'
import { shopFile, wikiConfig, withBackedUpLab, type RecoveryBench } from '../procedures/restore/recovery-bench.ts'

const run = (bench: RecoveryBench, line: string) =>
  runCommandLine(bench.transport, `${line} --lab ${join(bench.folders.repository, 'lab')}`)

async function requireSuccess(bench: RecoveryBench, line: string): Promise<void> {
  const { exit, printed } = await run(bench, line)
  assert.is(exit, 0, `${line}\n${printed}`)
}

/** Returns the first group of the pattern, in what the command prints. */
async function readAdvice(bench: RecoveryBench, line: string, pattern: RegExp): Promise<string> {
  const { printed } = await run(bench, line)
  assert.match(printed, pattern, printed)
  return pattern.exec(printed)?.[1] ?? ''
}

test('restore-test passes and cleans up after a leftover guest is destroyed and a backup is created, as suggested', () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes('pve2')
    const line = await readAdvice(bench, 'restore shop', /"quorate (restore-test shop)"/)
    bench.sh(
      'pve2',
      'qm create 900000000 --archive safe:backup/$(ls run/backups | cut -d. -f2-) --tags quorate-restore-test-old; rm run/backups/*',
    )
    bench.sh('pve2', `set +e; ${await readAdvice(bench, line, /need it: (.*)/)}`)
    bench.sh('pve2', (await readAdvice(bench, line, /create one: (.*)/)).replace('STORAGE', 'safe'))
    await requireSuccess(bench, `${line} --apply`)
    assert.equal(
      [bench.list('pve2', 'etc/pve/nodes/pve2/qemu-server'), bench.readVolumes('pve2')],
      [['120.conf'], volumes],
    )
  }))

test('the suggested commands reuse the surviving volumes of a guest whose configuration is lost', () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes()
    bench.sh('pve1', `pct stop 110; rm ${wikiConfig}`)
    const commands = await readAdvice(bench, 'restore wiki --apply', /run on pve1: ([^;]*)/)
    bench.sh('pve1', commands.replace('>/', '>./'))
    while (!bench.hosts.node('wiki').reachable()) await bench.hosts.clock.sleep(2000)
    await requireSuccess(bench, 'deploy --apply')
    assert.equal([bench.readVolumes(), bench.listJobVmids()], [volumes, '110,120'])
    await bench.assertIdle()
  }))

test('the suggested older backup is restored in place of a damaged one', () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes()
    await bench.loseWiki()
    bench.sh('pve1', 'touch -d 2020-01-01 run/backups/*; echo garbage >run/backups/safe.vzdump-lxc-110-new.tar.zst')
    await requireSuccess(bench, await readAdvice(bench, 'restore wiki --apply', /run "quorate (restore [^"]*)"/))
    assert.equal(bench.readVolumes(), volumes)
    await bench.assertIdle()
  }))

test('a guest whose storage is offline is restored to another one', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    bench.write('pve1', 'run/sim/offline-fast', '')
    const line = await readAdvice(bench, 'restore wiki --apply', /another storage: quorate (.*--apply)/)
    await requireSuccess(bench, line.replace('STORAGE', 'local-lvm'))
    assert.match(bench.read('pve1', wikiConfig), 'rootfs: local-lvm:')
    await bench.assertIdle()
  }))

test('a lost guest whose node is down is restored on another node', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm stop 120; qm destroy 120')
    await bench.hosts.node('pve2').kill()
    await readAdvice(bench, 'restore shop --without pve2', /change "node" in guests\/shop.yaml/)
    await bench.commit({ 'guests/shop.yaml': shopFile({ node: 'pve1' }) })
    await requireSuccess(bench, 'restore shop --without pve2')
  }))

test('deleting the file of a lost guest that has no backup lets the next deployment succeed', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({ 'guests/shop.yaml': shopFile({ create: undefined }) })
    await requireSuccess(bench, 'deploy --apply')
    bench.sh('pve2', 'qm stop 120; qm destroy 120; rm run/backups/*')
    await readAdvice(bench, 'restore shop --apply', /delete guests\/shop.yaml/)
    await bench.commit({ 'guests/shop.yaml': null })
    await requireSuccess(bench, 'deploy --apply')
    await bench.assertIdle()
  }))

test('restore-test passes for a container, and leaves nothing behind', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({ 'services/hosts.yaml': null })
    const volumes = bench.readVolumes()
    await requireSuccess(bench, 'restore-test wiki --apply')
    assert.equal([bench.list('pve1', 'etc/pve/nodes/pve1/lxc'), bench.readVolumes()], [['110.conf'], volumes])
  }))

test.run()

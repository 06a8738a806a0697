/** `quorate restore` on simulated hosts. */
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatDurationEstimate } from '../../../scripts/lib/review/text/duration-text.ts'
import type { RestoreTestResult } from '../../../scripts/lib/procedures/restore-test/restore-test.ts'
import { runRestoreTestCommand } from '../../../scripts/commands/restore-test.ts'
import { wrapProgram } from '../../deploy/operation-reports/check-reports.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { assertRecovered, shopFile, wikiConfig, wikiFile, withBackedUpLab } from './recovery-bench.ts'

test("a lost guest is restored with its data and its pool, and with the lab's current name and settings", () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes()
    assert.equal((await bench.restore()).results, ['wiki guest-exists'])
    await bench.loseWiki()
    assert.match(
      (await bench.deploy()).failure?.next ?? '',
      /quorate restore wiki.*quorate rebuild.*--create-empty wiki/,
    )
    symlinkSync('wiki', join(bench.folders.hosts, 'docs'))
    await bench.commit({
      'guests/wiki.yaml': null,
      'guests/docs.yaml': wikiFile({ memory: '2GiB' }),
      'guests/shop.yaml': shopFile({ after: ['docs'] }),
    })
    bench.sh('pve1', "sed -i '/^net0/{s/bridge=[^,]*/bridge=old/;p;s/.*/net1: name=eth1,bridge=extra/}' run/backups/*")
    const positionals = ['docs']
    const planned = await bench.restore({ positionals, apply: false })
    assert.match(
      formatDurationEstimate(planned.estimate!),
      /^about \d\d s, plus the restore of docs and the deployment/,
    )
    assert.equal(planned.guests[0]?.space, [{ storage: 'fast', neededBytes: 10 * 2 ** 30, freeBytes: 64 * 2 ** 30 }])
    assert.equal([bench.readVolumes(), bench.list('pve1', 'run/protected')], [[], []])

    assertRecovered(await bench.restore({ positionals }), ['docs restored'])
    assert.equal(
      [bench.readVolumes(), bench.list('pve1', 'run/protected')],
      [volumes, bench.list('pve1', 'run/backups')],
    )
    assert.match(bench.read('pve1', wikiConfig), /hostname: docs\n[^]*memory: 2048\n[^]*onboot: 1\n/)
    assert.not.match(bench.read('pve1', wikiConfig), 'protection')
    assert.equal(bench.read('pve1', wikiConfig).match(/bridge=\w+/g), ['bridge=vmbr0', 'bridge=extra'])
    assert.match(bench.read('pve1', 'etc/pve/user.cfg'), /^pool:apps:.*110/m)
    await bench.assertIdle()
    assertRecovered(await bench.restore({ positionals }), ['docs already-restored'])
    bench.sh('pve1', 'pct set 110 --memory 512')
    assertFailure((await bench.deploy()).failure, 'files-drifted')
    const override = [/--override (\S+)/.exec((await bench.deploy()).failure!.next)![1]!]
    assertRecovered(await bench.restore({ positionals, override }), ['docs already-restored'])
    assert.match(bench.read('pve1', wikiConfig), 'memory: 2048')
  }))

test('a backup that cannot be protected is restored, and its protection is not reported as done', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    wrapProgram({ root: bench.folders.hosts }, 'pvesh', 'case $* in *--protected*) echo read-only; exit 1; esac')
    const restored = await bench.restore()
    assertRecovered(restored, ['wiki restored'])
    assert.is(restored.guests[0]?.operations.find(({ kind }) => kind === 'protect-backup')?.outcome, 'failed')
    assert.match(restored.printed, 'could not be protected from pruning: read-only')
  }))

test('no restore starts after an interruption', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    assert.equal((await bench.restore({ interruption: AbortSignal.abort() })).results, ['wiki run-interrupted'])
    assert.equal(bench.readVolumes(), [])
  }))

test('a backup of another guest is skipped, and one that is damaged or much smaller stops the restore', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    const [name = ''] = bench.list('pve1', 'run/backups')
    const good = `safe:backup/${name.slice('safe.'.length)}`
    bench.sh('pve1', 'touch -d 2020-01-01 run/backups/*')
    const choose = async (flags: object = {}) => {
      const [guest] = (await bench.restore({ apply: false, ...flags })).guests
      return guest?.failure?.code ?? guest?.backup?.volume
    }
    const writeNewer = (text: string) => bench.write('pve1', 'run/backups/safe.vzdump-lxc-110-new.tar.zst', text)
    writeNewer('hostname: other\n')
    bench.write('pve1', 'run/backups/safe.vzdump-qemu-110-new.vma.zst', 'name: wiki\n')
    assert.is(await choose(), good)
    for (const text of ['hostname: wiki\n', 'garbage'.repeat(200)]) {
      writeNewer(text)
      assert.is(await choose(), 'backup-unusable')
    }
    assert.equal([await choose({ backup: good }), await choose({ before: '2020-06-01' })], [good, good])
    assert.is(await choose({ before: '2019-06-01' }), 'backup-not-found')
    const supply = (fields: object) =>
      bench.write(
        'pve1',
        'run/sim/api/nodes/pve1/storage/safe/content/110.json',
        JSON.stringify([{ volid: good, ...fields }]),
      )
    supply({ verification: { state: 'failed' } })
    assert.is(await choose(), 'backup-unusable')
    supply({ size: 2 ** 40 })
    assert.equal([await choose(), await choose({ storage: 'nowhere' })], ['restore-no-capacity', 'storage-unavailable'])
    const days = [22, 24, 23].map((ctime) => ({
      ctime,
      volid: ctime === 24 ? good : good.replace('.tar', `${ctime}.tar`),
    }))
    bench.write('pve1', 'run/sim/api/nodes/pve1/storage/safe/content/110.json', JSON.stringify(days))
    assert.is(await choose(), good, 'the newest')
    bench.write('pve1', 'run/sim/api/nodes/pve1/storage/safe/content/110.json', 'no answer')
    assert.is(await choose(), 'backup-storage-unreadable')
  }))

test('restore-test takes the backup that restore would take, also under an earlier name or on another node', () =>
  withBackedUpLab(async (bench) => {
    const choose = async (guest: string) => {
      const { document } = await bench.run<
        Parameters<typeof runRestoreTestCommand>[0],
        { guests: RestoreTestResult[] }
      >(runRestoreTestCommand, { positionals: [guest], apply: false })
      return document.guests[0]?.failure?.code ?? document.guests[0]?.backup
    }
    const name = 'vzdump-lxc-110-moved.tar.zst'
    bench.sh(
      'pve1',
      `cp run/backups/* ../pve2/run/backups/local.${name}; touch -d 2020-01-01 ../pve2/run/backups/local.*`,
    )
    bench.sh('pve1', "sed -i 's/^hostname: wiki/hostname: mail/' run/backups/*")
    assert.is(await choose('wiki'), `local:backup/${name}`)
    symlinkSync('wiki', join(bench.folders.hosts, 'docs'))
    await bench.commit({
      'guests/wiki.yaml': null,
      'guests/docs.yaml': wikiFile(),
      'guests/shop.yaml': shopFile({ after: ['docs'] }),
    })
    assert.is(await choose('docs'), `local:backup/${name}`)
    bench.sh('pve2', 'rm run/backups/local.*')
    assert.is(await choose('docs'), 'backup-not-found')
  }))

test('surviving volumes block a restore, and are kept through a failed and an interrupted restore with --beside', () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes()
    await bench.loseWiki()
    bench.write('pve1', 'run/volumes/fast.vm-110-disk-0', 'survivor')
    assertFailure((await bench.restore()).guests[0]?.failure, 'guest-conflict', ['fast:vm-110-disk-0 on pve1'])
    assert.equal((await bench.restore({ before: '2019-06-01' })).results, ['wiki guest-conflict'])
    bench.write('pve1', 'run/sim/fails-to-restore', 'killed')
    assert.equal((await bench.restore({ beside: ['wiki'] })).results, ['wiki command-failed'])
    assert.equal([bench.readVolumes(), bench.read('pve1', wikiConfig), bench.listJobVmids()], [['survivor'], '', '120'])

    // This is what a power cut leaves.
    const record = 'etc/pve/quorate/recovery/110'
    bench.write('pve1', record, bench.read('pve1', record).replace('missing', 'restoring'))
    bench.write('pve1', wikiConfig, 'lock: create\n')
    bench.write('pve1', 'run/volumes/fast.vm-110-disk-1', 'partial')
    bench.sh('pve1', 'rm run/sim/fails-to-restore')
    assertRecovered(await bench.restore({ beside: ['wiki'] }), ['wiki restored'])
    assert.equal([bench.readVolumes(), bench.listJobVmids()?.includes('110')], [[...volumes, 'survivor'], true])
  }))

test('a guest with incomplete data stays stopped, and out of its backup job and pool, until --accept-incomplete', () =>
  withBackedUpLab(async (bench) => {
    bench.sh(
      'pve1',
      'pct set 110 --mp1 local-lvm:1,mp=/cache --mp2 /tank,mp=/media; rm run/backups/*; vzdump 110 --storage safe',
    )
    await bench.loseWiki()
    bench.sh('pve1', "printf 'vzdump: nightly\\n\\tall 1\\n\\n' >>etc/pve/jobs.cfg")
    const stopped = await bench.restore()
    assert.match(stopped.guests[0]?.failure?.next ?? '', 'keep 110 out of the backup job nightly')
    assertFailure(stopped.guests[0]?.failure, 'guest-incomplete', ['/cache', '/tank'])
    assert.equal(
      [stopped.exit, stopped.deployment, bench.read('pve1', 'run/guests/110'), bench.listJobVmids()],
      [4, 0, '', '120'],
    )
    assert.match(bench.read('pve1', wikiConfig), /mp1: local-lvm:[^]*mp2: \/tank[^]*onboot: 0/)
    assert.not.match(bench.read('pve1', 'etc/pve/user.cfg'), '110')
    assertFailure((await bench.deploy()).failure, 'guest-incomplete')
    bench.write('pve1', 'tank/film', '')
    assert.equal((await bench.restore({ apply: false })).guests[0]?.lacks, ['the disk at /cache is not in the backup'])
    assertRecovered(await bench.restore({ acceptIncomplete: ['wiki'] }), ['wiki restored'])
    assert.match(bench.listJobVmids() ?? '', '110')
    await bench.assertIdle()
  }))

test('a restored guest is not started with a device that its node lacks', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm stop 120; qm destroy 120; mkdir -p sys/bus/pci/devices')
    const create = { image: 'local:import/a.qcow2', pci: [{ address: '0000:7f:00' }] }
    await bench.commit({ 'guests/shop.yaml': shopFile({ create }) })
    assertFailure((await bench.restore({ positionals: ['shop'] })).guests[0]?.failure, 'passthrough-unsafe')
    assert.is(bench.read('pve2', 'run/guests/120'), '')
  }))

test('a guest on a node that is down does not count as missing', () =>
  withBackedUpLab(async (bench) => {
    await bench.hosts.node('pve2').kill()
    await assertRefused(bench.restore({ apply: false }), 'host-unreachable', ['pve2'])
    const { guests } = await bench.restore({ positionals: ['shop'], apply: false, without: ['pve2'] })
    assertFailure(guests[0]?.failure, 'host-unreachable', ['not missing'])
  }))

test('a restored guest that refuses the login is not backed up, and the next run continues', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    bench.sh('wiki', 'mv root/.ssh/authorized_keys keys; touch root/.ssh/authorized_keys')
    wrapProgram({ root: bench.folders.hosts }, 'pct', 'case $* in *authorized_keys*) echo read-only >&2; exit 1; esac')
    const { results, guests } = await bench.restore()
    assert.equal([results, bench.listJobVmids()], [['wiki guest-unreachable'], '120'])
    assert.match(
      guests[0]?.failure?.next ?? '',
      /^log in with an earlier key or on its console, and authorize the deployer's key/,
    )
    bench.sh('wiki', 'mv keys root/.ssh/authorized_keys')
    assertRecovered(await bench.restore(), ['wiki restored'])
  }))

test('a guest that gets "create" counts as lost only if it was deployed without it', () =>
  withBackedUpLab(async (bench) => {
    const blog = (create?: object) => ({ 'guests/blog.yaml': shopFile({ ...blogKeys, create }) })
    const blogKeys = { vmid: 130, addresses: { public: '192.0.2.130' } }
    const addCreate = async () => {
      await bench.commit(blog({ image: 'local:import/a.qcow2' }))
      return (await bench.deploy({ apply: false })).failure
    }
    await bench.commit(blog())
    assert.is(await addCreate(), null)

    await bench.commit(blog())
    bench.sh('pve2', 'qm create 130 --name blog')
    assert.is((await bench.deploy()).failure, null)
    bench.sh('pve2', 'qm destroy 130')
    assertFailure(await addCreate(), 'guest-missing', ['blog'])
    await bench.commit({ 'README.md': 'another commit' })
    assertFailure((await bench.deploy({ apply: false })).failure, 'guest-missing', ['blog'])
  }))

test.run()

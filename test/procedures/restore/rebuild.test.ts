/** `quorate rebuild` on simulated hosts. */
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { runKeepCommand } from '../../../scripts/commands/keep.ts'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatDurationEstimate } from '../../../scripts/lib/review/text/duration-text.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { assertRecovered, withBackedUpLab, withNewNodes } from './recovery-bench.ts'

test('rebuild restores every guest in order, also after a first attempt with the backup storage offline', () =>
  withNewNodes(async (bench) => {
    assertFailure((await bench.deploy()).failure, 'guest-missing', ['shop', 'wiki'])
    const planned = await bench.rebuild({ apply: false })
    assertRecovered(planned, ['wiki unchecked', 'shop unchecked'])
    assert.match(formatDurationEstimate(planned.estimate!), 'the restore of wiki, shop')
    await assertRefused(bench.rebuild({ offForGood: false }), 'replace-unconfirmed')
    bench.write('pve1', 'run/sim/offline-safe', '')
    const absent = await bench.rebuild()
    assert.equal(absent.results, ['wiki backup-storage-unreadable', 'shop guest-dependency-missing'], absent.printed)
    assert.equal([absent.exit, bench.listJobVmids()], [4, undefined])
    assert.match(bench.read('pve1', 'etc/pve/storage.cfg'), 'dir: safe')

    bench.sh(
      'pve1',
      'rm run/sim/offline-safe; cd run/backups; cp safe.* old; touch -d "2 days ago" old; cp -p old safe.vzdump-lxc-110-old.tar.zst; mv old safe.vzdump-lxc-500-old.tar.zst',
    )
    const rebuilt = await bench.rebuild()
    assertRecovered(rebuilt, ['wiki restored', 'shop restored'])
    assert.equal([rebuilt.otherBackups, bench.listJobVmids()], [['safe:backup/vzdump-lxc-500-old.tar.zst'], '110,120'])
    assert.match(bench.sh('pve2', 'cat run/backups/*'), `#volume scsi0 ${bench.readVolumes('pve2').join()}\n`)
    await bench.assertIdle()
    assertRecovered(await bench.rebuild(), ['wiki already-restored', 'shop already-restored'])
  }))

test('a resumed rebuild whose deployment fails restores the other guests, and ends with that one error', () =>
  withNewNodes(async (bench) => {
    bench.write('pve2', 'run/sim/fails-to-restore', 'no space left on device')
    assert.equal((await bench.rebuild()).results, ['wiki restored', 'shop command-failed'])
    bench.sh('pve2', 'rm run/sim/fails-to-restore')
    const probe = [{ title: 'It works', run: ['false'] }]
    await bench.commit({
      'services/custom.yaml': JSON.stringify({
        motd: { title: 'A motd', hosts: ['wiki'], layer: 'monitoring', files: ['/etc/late'], probe },
      }),
      'files/wiki/etc/late': 'late\n',
    })
    const { exit, deployment, results, printed } = await bench.rebuild()
    assert.equal([exit, deployment, results], [4, 3, ['wiki already-restored', 'shop restored']], printed)
    assert.equal(
      printed.match(/1\/1 failed|\(exit \d\)$|^to resume/gm),
      ['1/1 failed', '(exit 4)', 'to resume'],
      printed,
    )
    assert.match(printed, /shop +unknown +skipped \(not restored yet\)/)
  }))

test('nodes that have guests are not rebuilt', () =>
  withBackedUpLab(async (bench) => {
    const readFence = () => bench.sh('pve1', 'cat var/lib/quorate/fence')
    const before = readFence()
    await assertRefused(bench.rebuild(), 'node-has-guests', ['110 on pve1'])
    assert.is(readFence(), before, 'it has taken the lease')
  }))

test('rebuild creates a guest without a backup only on request, and does not start one whose address is in use', () =>
  withNewNodes(async (bench) => {
    bench.sh('pve1', 'rm run/backups/* ../wiki/etc/hosts ../wiki/etc/.pve-*; rm -r ../wiki/var/lib/quorate')
    assert.match((await bench.rebuild()).guests[0]?.failure?.next ?? '', '--create-empty wiki')
    bench.sh(
      'pve1',
      `cd ../.lab/bin; rm ping; printf '#!/bin/sh\\n[ -e "$QUORATE_ROOT/run/answers" ]\\n' >ping; chmod +x ping`,
    )
    bench.write('pve2', 'run/answers', '')
    const taken = await bench.rebuild({ createEmpty: ['wiki'] })
    assert.equal(
      [taken.results, bench.read('pve2', 'run/guests/120'), bench.listJobVmids()],
      [['wiki empty', 'shop address-in-use'], '', '110'],
      taken.printed,
    )
    bench.sh('pve2', 'rm run/answers')
    assertRecovered(await bench.rebuild({ createEmpty: ['wiki'] }), ['wiki empty', 'shop restored'])
    await bench.assertIdle()
  }))

test('--from restores storages, keys and snippets, and a firewalled guest waits until the firewall is enabled', () =>
  withBackedUpLab(async (old) => {
    const identity = await generateIdentity()
    const kept = {
      'etc/pve/priv/storage/far.enc': 'key\n',
      'etc/pve/mapping/usb.cfg': 'stick\n',
      'var/lib/vz/snippets/hook.sh': 'true\n',
    }
    for (const [path, text] of Object.entries(kept)) old.write('pve1', path, text)
    old.write('pve1', 'etc/pve/firewall/cluster.fw', '[OPTIONS]\nenable: 1\n')
    old.write('pve1', 'etc/pve/storage.cfg', `${old.read('pve1', 'etc/pve/storage.cfg')}\npbs: far\n\tcontent backup\n`)
    old.sh('pve1', 'chmod 755 var/lib/vz/snippets/hook.sh')
    await old.commit({ '../.sops.yaml': `creation_rules:\n  - age: ${await identityToRecipient(identity)}\n` })
    const from = join(old.folders.repository, 'kept')
    await old.run(runKeepCommand, { to: from })
    await withNewNodes(async (bench) => {
      await assertRefused(bench.rebuild({ from }), 'node-backup-unreadable', [], 2)
      bench.write('pve1', 'etc/pve/mapping/usb.cfg', 'new stick\n')
      bench.write('pve1', 'etc/pve/firewall/120.fw', '[OPTIONS]\nenable: 1\n')
      bench.sh('pve2', "sed -i '/^net0/s/$/,firewall=1/' run/backups/*")
      process.env['SOPS_AGE_KEY'] = identity
      const { results, printed } = await bench.rebuild({ from }).finally(() => delete process.env['SOPS_AGE_KEY'])
      assert.equal(results, ['wiki restored', 'shop guest-incomplete'], printed)
      assert.equal(
        Object.keys(kept).map((path) => bench.read('pve1', path)),
        ['key\n', 'new stick\n', 'true\n'],
      )
      assert.match(
        bench.sh('pve1', 'test -x var/lib/vz/snippets/hook.sh; cat etc/pve/storage.cfg etc/pve/firewall/cluster.fw'),
        /pbs: far[^]*enable: 0/,
      )
      bench.write('pve1', 'etc/pve/firewall/cluster.fw', '[OPTIONS]\nenable: 1\n')
      assertRecovered(await bench.rebuild(), ['wiki already-restored', 'shop restored'])
    })
  }))

test.run()

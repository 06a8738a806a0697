/** The reports of the operations that protect, destroy and restore a guest's data, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mapValues } from '../../../renderers/shared/collections.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'
import { customItemFiles } from '../../deployment/labs/custom-items.ts'
import { wikiConfig } from '../../procedures/restore/recovery-bench.ts'
import { destroyWiki, withUsedGuests, withWiki, type DestructionBench } from '../destruction/bench.ts'
import { checkReports, type Deployment } from './check-reports.ts'

/** The second run gets no `flags`, because some are errors once they have been used. */
function deployCommand(bench: DestructionBench, flags: Partial<DeployCommandOptions> = {}): Deployment {
  let current = flags
  return {
    root: bench.folders.hosts,
    async run(apply) {
      const { printed: _printed, ...outcome } = await bench.deploy({ ...current, apply })
      if (apply) current = {}
      return outcome
    },
  }
}

test('a disk that is attached again, a backup before a change, and the records of a guest are reported', () =>
  withUsedGuests(async (bench) => {
    bench.sh('pve1', 'pct set 110 --delete mp0; pct reboot 110; rm etc/pve/quorate/guests/110')
    await checkReports(deployCommand(bench, { override: [`pve1:/${wikiConfig}`] }), {
      'attach-disk:wiki /srv': 'done',
      'record-guests:pve1': 'done',
    })

    bench.sh('pve1', 'rm -r etc/pve/quorate/volumes')
    await bench.commit(withWiki({ create: {} }))
    await checkReports(deployCommand(bench, { backupFirst: true }), {
      'back-up-guest:wiki': 'done',
      'record-volumes:all hosts': 'done',
    })
  }))

test('a file system is reported as grown only if that has worked', () =>
  withUsedGuests(async (bench) => {
    bench.write('pve1', 'run/sim/fails-to-grow-file-system', 'resize2fs failed')
    await bench.commit(withWiki({ create: { mounts: { '/srv': { disk: '5GiB' } } } }))
    assert.is((await bench.deploy()).exit, 3)
    await checkReports(deployCommand(bench), { 'grow-file-system:wiki': 'failed' })

    // A test double for the program that uses the modules of Proxmox VE.
    bench.sh('pve1', `printf '#!/bin/sh\\n' >../.lab/bin/perl; chmod +x ../.lab/bin/perl`)
    await checkReports(deployCommand(bench), { 'grow-file-system:wiki': 'done' })
  }))

test('a destruction and its revert are reported with the final backup', () =>
  withUsedGuests(async (bench) => {
    const last = { hosts: ['pve1'], files: { '/etc/motd': 'Hello\n' }, onChange: [{ run: ['false'] }] }
    const failing = customItemFiles({ last })
    await bench.commit({ ...destroyWiki(), ...failing })
    const undone = {
      'record-doomed-guest:wiki': 'done',
      'keep-backups:wiki': 'done',
      'undo-keep-backups:wiki': 'done',
      'destroy-guest:wiki': 'not-started',
    } as const
    assert.is((await checkReports(deployCommand(bench), undone, 3)).destroyed, undefined)

    await bench.commit(mapValues(failing, () => null))
    const expected = { 'destroy-guest:wiki': 'done', 'end-kept-backups:110 on pve1': 'done' } as const
    const { destroyed } = await checkReports(deployCommand(bench), expected)
    const record = bench.readRecord()
    assert.equal(destroyed, { wiki: { vmid: 110, backup: record?.backup } })

    // As if it had had no job, so that its earlier backup is a manual one.
    bench.write('pve1', 'etc/pve/quorate/destroyed/110', `${JSON.stringify({ ...record, pruning: [] })}\n`)
    await bench.commit(withWiki())
    await checkReports(deployCommand(bench), {
      'protect-backups:wiki on safe': 'done',
      'restore-guest:wiki': 'done',
      'finish-recovery:wiki': 'done',
    })

    // As after a restore by hand.
    bench.write('pve1', 'etc/pve/quorate/destroyed/110', `${JSON.stringify(record)}\n`)
    await checkReports(deployCommand(bench), { 'record-return:wiki': 'done' })
  }))

test("a destruction that is called off because the guest's file is gone is reported", () =>
  withUsedGuests(async (bench) => {
    const at = new Date(bench.hosts.clock.now()).toISOString()
    const record = { state: 'stopping', name: 'wiki', pveName: 'wiki', tool: 'pct', wasRunning: true, at }
    bench.sh('pve1', 'pct stop 110')
    bench.write('pve1', 'etc/pve/quorate/destroyed/110', `${JSON.stringify(record)}\n`)
    await bench.commit({ ...destroyWiki(), 'guests/wiki.yaml': null })
    await checkReports(deployCommand(bench), { 'call-off-destruction:wiki': 'done' })
  }))

test.run()

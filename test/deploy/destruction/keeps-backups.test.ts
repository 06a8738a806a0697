/** The regular backups of the only guest of a simulated node, from its first job to its destruction. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { coversGuest, parseBackupJobs } from '../../../scripts/lib/proxmox/cluster/config/backup-coverage.ts'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { proxmoxFile, startBenchForLab } from '../../procedures/restore/recovery-bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'

function mail(keys: object = {}) {
  const guest = { type: 'vm', os: 'other', vmid: 140, node: 'pve1', addresses: { public: '192.0.2.140' } }
  return { 'guests/mail.yaml': JSON.stringify({ ...guest, create: { image: 'local:import/a.qcow2' }, ...keys }) }
}

const lab = {
  ...guestLabFiles,
  'nodes/pve2.yaml': null,
  'guests/wiki.yaml': null,
  'services/hosts.yaml': null,
  'services/proxmox.yaml': proxmoxFile({ pools: undefined, backups: { storage: 'safe', keep: { days: 3 } } }),
  ...mail({ backup: false }),
}

test('the default prunes no earlier backup, and a guest is backed up until it is destroyed', () =>
  useAndClose(startBenchForLab(lab), async (bench) => {
    const listJobs = () =>
      parseBackupJobs(bench.read('pve1', 'etc/pve/jobs.cfg')).map(
        (job) => `${job.id} ${coversGuest(job, { vmid: 140 })} ${job.value('storage')} ${job.value('prune-backups')}`,
      )
    const deploy = async (flags = {}) => {
      const outcome = await bench.deploy(flags)
      assert.equal(outcome.failure, null)
      return outcome
    }
    const [regular, leaving] = ['daily', 'leaving-140'].map((name) => [`quorate-${name} true safe keep-daily=3`])
    await deploy()
    bench.sh('pve1', 'vzdump 140 --storage safe')

    await bench.commit(mail())
    const { failure } = await bench.deploy()
    assertFailure(failure, 'cluster-config-unsafe', ['vzdump-qemu-140'])
    assert.match(failure?.next ?? '', 'backup: false')
    assert.equal(listJobs(), [])
    await deploy({ acceptLoss: ['backups@140'] })
    assert.equal(listJobs(), regular)

    await bench.commit(mail({ destroy: 'mail' }))
    await deploy({ only: ['pve1'] })
    assert.equal(listJobs(), leaving, 'after a postponement')

    await bench.commit(mail())
    assert.equal((await deploy()).warnings ?? [], [])
    assert.equal(listJobs(), regular, 'after a revert')

    await bench.commit(mail({ destroy: 'mail' }))
    bench.write('pve1', 'run/sim/fails-to-back-up', 'disk full')
    assert.is((await bench.deploy()).exit, 4)
    assert.equal(listJobs(), leaving, 'after a failure')

    rmSync(join(bench.hosts.folder('pve1'), 'run/sim/fails-to-back-up'))
    await deploy()
    assert.equal(listJobs(), [], 'after the destruction')
    await bench.assertIdle()
  }))

test.run()

/** No disk is deleted before the final backup is complete and durable, in whole deployments on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../../tools/assert-refused.ts'
import { destroyWiki, withUsedGuests, withWiki } from './bench.ts'

test('a guest keeps its disks until its backup would survive a power cut, on a storage at the limit of its retention', () =>
  withUsedGuests(async (bench) => {
    const data = bench.readVolumes()
    const starts = bench.read('pve1', 'run/sim/starts')
    const limits = String.raw`s/^dir: safe$/&\n\tprune-backups keep-last=1\n\tmax-protected-backups 1/`
    bench.sh('pve1', `sed -i '${limits}' etc/pve/storage.cfg; rm -r run/sim/unsynced`)
    await bench.commit(destroyWiki())

    const covered = 'run/sim/volume-files/fast.vm-110-disk-0/srv/letter'
    bench.write('pve1', covered, 'text')
    assertFailure((await bench.deploy()).failure, 'guest-not-destroyable', ['/srv/letter'])
    assert.equal([bench.isRunning(), bench.read('pve1', 'run/sim/starts')], [true, starts])

    bench.sh('pve1', `rm ${covered}; touch run/sim/fails-to-sync`)
    assertFailure((await bench.deploy()).failure, 'backup-unusable', ['could not be written to the disk'])
    assert.equal([bench.isRunning(), bench.readVolumes(), bench.listProtected()], [true, data, []])

    bench.sh('pve1', 'rm run/sim/fails-to-sync; touch run/sim/busy-fast.vm-110-disk-1')
    const { warnings = [] } = await bench.assertDeployed()
    const commands = warnings.flatMap((warning) => /(?<=run on pve1: ).*/.exec(warning) ?? [])
    assert.equal([commands, bench.list('pve1', 'run/backups').length], [['pvesm free fast:vm-110-disk-1'], 2])

    bench.sh('pve1', `${commands[0]}; sim-power-cut`)
    assert.equal(bench.readVolumes(), [])
    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.equal(bench.readVolumes(), data)
  }))

test.run()

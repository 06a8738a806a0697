/** A destruction that fails before the guest is gone, on simulated hosts. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { FailureCode } from '../../../scripts/lib/failure-codes.ts'
import { wikiConfig } from '../../procedures/restore/recovery-bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { destroyWiki, withUsedGuests, withWiki, type DestructionBench } from './bench.ts'

/** Runs `script` on the node after each backup, until the returned function is called. */
function afterBackup(bench: DestructionBench, script: string): () => void {
  const path = '../.lab/bin/vzdump'
  const original = bench.read('pve1', path)
  bench.write('pve1', path, `${original}cd "$QUORATE_ROOT"\n${script}\n`)
  return () => bench.write('pve1', path, original)
}

async function assertSurvives(bench: DestructionBench, code: FailureCode, named: string): Promise<void> {
  const data = bench.readVolumes()
  const { exit, failure } = await bench.deploy()
  assertFailure(failure, code, [named])
  assert.match(failure?.now ?? '', 'wiki was not destroyed, and is running')
  assert.equal([exit, bench.isRunning(), bench.readVolumes(), bench.listProtected()], [4, true, data, []])
}

test('a guest runs again if it does not shut down or its backup fails, and the next attempt saves what it wrote since', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    for (const [fault, code, named] of [
      ['ignores-shutdown-110', 'guests-still-running', 'did not shut down'],
      ['fails-to-back-up', 'command-failed', 'disk full'],
    ] as const) {
      bench.write('pve1', `run/sim/${fault}`, 'disk full')
      await assertSurvives(bench, code, named)
      rmSync(join(bench.hosts.folder('pve1'), 'run/sim', fault))
    }

    bench.sh('pve1', 'for volume in run/volumes/*; do printf again >>"$volume"; done')
    const data = bench.readVolumes()
    await bench.assertDeployed()
    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.equal(bench.readVolumes(), data)
  }))

test('a guest is not destroyed if its backup is missing, damaged or incomplete when it is read back', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    const listing = 'run/sim/api/nodes/pve1/storage/safe/content'
    const list = (fields: string) =>
      `mkdir -p ${listing}; echo "[{\\"volid\\":\\"safe:backup/\${file##*/safe.}\\",${fields}}]" >${listing}/110.json`
    for (const [script, named] of [
      ['rm "$file"', 'does not list it'],
      [`sed -i '/^mp0/d' "$file"`, 'lacks mp0'],
      [list('\\"protected\\":0'), 'not listed as protected'],
      [list('\\"protected\\":1,\\"verification\\":{\\"state\\":\\"failed\\"}'), 'damaged'],
    ] as const) {
      const undo = afterBackup(bench, script)
      await assertSurvives(bench, 'backup-unusable', named)
      undo()
      bench.sh('pve1', `rm -rf ${listing}`)
    }
  }))

test('a guest is not destroyed if it was started, got a disk or was protected during its backup', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    const config = bench.read('pve1', wikiConfig)
    for (const [script, code, named] of [
      ['pct start 110; pct stop 110', 'guest-state-changed', 'was started'],
      [`echo 'mp5: fast:vm-110-disk-7,mp=/new,backup=1' >>${wikiConfig}`, 'guest-state-changed', 'edited'],
      [`echo 'protection: 1' >>${wikiConfig}`, 'guest-not-destroyable', 'protected'],
    ] as const) {
      const undo = afterBackup(bench, script)
      await assertSurvives(bench, code, named)
      undo()
      bench.write('pve1', wikiConfig, config)
    }

    // The backups of the three attempts do not stand in the way of its backup job.
    await bench.commit(withWiki())
    await bench.assertDeployed()
  }))

test('a guest runs again if a node accepts no new connection after its shutdown, or after its backup', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    const keys = 'etc/pve/priv/authorized_keys'
    const [pct, authorized] = [bench.read('pve1', '../.lab/bin/pct'), bench.read('pve1', keys)]
    const backups = bench.list('pve1', 'run/backups')
    const lockOut = `: >"$QUORATE_ROOT/${keys}"`

    bench.write('pve1', '../.lab/bin/pct', pct.replace('\n', `\n[ "$1" != shutdown ] || ${lockOut}\n`))
    await assertSurvives(bench, 'host-unreachable', 'while wiki is stopped')
    assert.equal(bench.list('pve1', 'run/backups'), backups)

    bench.write('pve1', '../.lab/bin/pct', pct)
    bench.write('pve1', keys, authorized)
    afterBackup(bench, lockOut)
    await assertSurvives(bench, 'host-unreachable', 'while wiki is stopped')
  }))

test('a guest runs again if the run is interrupted, or its replicas cannot be removed', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    for (const [hasGone, added] of [
      [() => !bench.isRunning(), 0],
      [() => bench.listProtected().length > 0, 1],
    ] as const) {
      const backups = bench.list('pve1', 'run/backups').length
      const controller = new AbortController()
      const timer = setInterval(() => hasGone() && controller.abort(), 2)
      const { failure } = await bench.deploy({ interruption: controller.signal }).finally(() => clearInterval(timer))
      assertFailure(failure, 'run-interrupted')
      assert.equal([bench.isRunning(), bench.list('pve1', 'run/backups').length], [true, backups + added])
    }

    bench.write('pve1', 'etc/pve/replication.cfg', 'local: 110-0\n\ttarget pve2\n')
    bench.write('pve1', 'run/sim/fails-to-replicate', '')
    await assertSurvives(bench, 'command-failed', 'has not removed the replicas')
    assert.not.match(bench.read('pve1', 'etc/pve/replication.cfg'), 'remove_job')
  }))

test('a guest is not shut down if it got another name, protection or a lock during the steps', () =>
  withUsedGuests(async (bench) => {
    const config = bench.read('pve1', wikiConfig)
    const starts = bench.read('pve1', 'run/sim/starts')
    for (const [edit, code, named] of [
      ['s/^hostname:.*/hostname: other/', 'guest-not-destroyable', 'another name'],
      ['$a protection: 1', 'guest-not-destroyable', 'protected'],
      ['$a lock: mounted', 'guest-state-changed', 'locked (mounted)'],
    ] as const) {
      const onChange = [{ run: ['sh', '-c', `sed -i '${edit}' "$QUORATE_ROOT/${wikiConfig}"`] }]
      const item = JSON.stringify({ edit: { hosts: ['pve1'], files: ['/etc/edit'], onChange } })
      await bench.commit({ ...destroyWiki(), 'services/custom.yaml': item, 'files/all/etc/edit': `${named}\n` })
      assertFailure((await bench.deploy()).failure, code, [named])
      assert.equal([bench.isRunning(), bench.read('pve1', 'run/sim/starts')], [true, starts])
      bench.write('pve1', wikiConfig, config)
    }
  }))

test('a stopped guest stays stopped after a failure', () =>
  withUsedGuests(async (bench) => {
    bench.sh('pve1', 'pct stop 110; echo full >run/sim/fails-to-back-up')
    await bench.commit(destroyWiki())
    assert.match((await bench.deploy()).failure?.now ?? '', 'stays stopped')
    assert.not(bench.isRunning())
  }))

test('a guest that has lost some of its disks is never started, and a revert restores its final backup', () =>
  withUsedGuests(async (bench) => {
    const before = bench.describeWiki()
    bench.write('pve1', 'run/sim/fails-to-destroy', 'I/O error')
    await bench.commit(destroyWiki())
    const { failure } = await bench.deploy()
    assert.match(failure?.now ?? '', /may be partly destroyed .*its backup is safe:backup/)
    assert.equal([bench.isRunning(), bench.listProtected().length], [false, 1])

    bench.sh('pve1', 'rm run/sim/fails-to-destroy; touch run/sim/offline-fast')
    assertFailure((await bench.deploy()).failure, 'storage-unavailable', ['still has its disks'])

    bench.sh('pve1', 'rm run/sim/offline-fast')
    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.equal([bench.describeWiki(), bench.isRunning()], [before, true])
  }))

test('no guest is shut down if a step of the same commit fails', () =>
  withUsedGuests(async (bench) => {
    const probe = [{ title: 'a probe that always fails', run: ['false'], withinSeconds: 0 }]
    const late = { title: 'A late step', hosts: ['nodes'], layer: 'access', files: ['/etc/late'], probe }
    const starts = bench.read('pve1', 'run/sim/starts')
    await bench.commit({
      ...destroyWiki(),
      'services/custom.yaml': JSON.stringify({ late }),
      'files/all/etc/late': 'x\n',
    })
    assert.is((await bench.deploy()).exit, 3)
    assert.equal([bench.isRunning(), bench.read('pve1', 'run/sim/starts')], [true, starts])
    assert.equal([bench.readRecord()?.state, bench.readRecord()?.backup], ['returned', undefined])
  }))

test.run()

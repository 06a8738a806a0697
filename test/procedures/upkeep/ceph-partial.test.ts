/** Updates of Ceph that are limited, interrupted or raise new checks, with the `ceph` test double. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { RollingUpdateOutcome } from '../../../scripts/lib/procedures/upkeep/rolling-update.ts'
import { useAndClose } from '../../tools/closing.ts'
import { createCephUpkeepHosts } from './ceph-hosts.ts'
import { SimulatedKillError } from '../../deployment/labs/memory-cluster.ts'

const withHosts = (
  archive: Record<string, string>,
  act: (hosts: ReturnType<typeof createCephUpkeepHosts>) => Promise<void>,
) => useAndClose(Promise.resolve(createCephUpkeepHosts(archive)), act)
const notes = ({ hosts }: RollingUpdateOutcome) => hosts.find(({ host }) => host === 'pve1')!.notes.join('\n')
const update = { 'ceph-osd': '1.1' }
const kernel = { 'linux-image-2': '2' }

test('with --only the reboot is postponed, and a full run finishes although Ceph then reports insecure keys', () =>
  withHosts({ ...update, ...kernel }, async ({ run, ceph, interruptions }) => {
    assert.match(notes(await run({ only: ['pve1'] })), "reboot postponed: Ceph's daemons")
    assert.equal(interruptions, ['pve1 mon []'])
    for (const name of ['SERVICE_KEY_TYPE', 'SERVICE_TICKETS'])
      ceph.addCheck(`AUTH_INSECURE_${name}`, { severity: 'HEALTH_ERR' })
    for (const name of ['CLIENT_KEY_TYPE', 'KEYS_ALLOWED', 'KEYS_CREATABLE', 'ROTATING_SERVICE_KEY_TYPE'])
      ceph.addCheck(`AUTH_INSECURE_${name}`)
    assert.is((await run()).failure, null)
    assert.equal(
      interruptions.map((line) => line.split(' ')[1]),
      ['mon', 'mgr', 'osd', 'mds', 'reboot'].flatMap((type) => [type, type, type]),
    )
  }))

test('a failed run lists the daemons that were not restarted', () =>
  withHosts({}, async ({ run, ceph }) => {
    ceph.installVersion('pve1', '19.2.4')
    ceph.addCheck('OSD_FULL', { severity: 'HEALTH_ERR' })
    const outcome = await run()
    assert.equal([outcome.exit, outcome.hosts.at(-1)?.state], [4, 'waiting'])
    assert.match(notes(outcome), /not yet restarted.*osd\.0/)
  }))

test('a run that is killed after failing to set noout does not later remove a manually set flag', () =>
  withHosts(kernel, async ({ run, ceph, setup }) => {
    const options = { only: ['pve1'], postponeRestarts: true }
    ceph.hang('osd set-group')
    const reportProgress = (_host: string, detail: string) => {
      if (detail.startsWith('setting noout')) setup.writesLeft = 1
    }
    await run({ ...options, reportProgress }).catch((error: unknown) => assert.instance(error, SimulatedKillError))
    setup.writesLeft = Infinity
    ceph.stopHanging()
    ceph.setNoout('osd.0')
    const outcome = await run(options)
    assert.equal([outcome.failure, ceph.listNoout()], [null, ['osd.0']])
    assert.match(notes(outcome), '"ceph osd unset-group noout osd.0"')
    ceph.unsetNoout('osd.0')
    assert.not.match(notes(await run(options)), 'noout')
  }))

test('the plan says what --postpone-restarts and cephadm mean for the daemons', () =>
  withHosts(update, async ({ run, root }) => {
    assert.match(notes(await run({ apply: false, postponeRestarts: true })), 'daemons are still restarted')
    const folder = join(root('pve1'), 'var/lib/ceph/0a-1b/osd.7')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'unit.run'), '')
    assert.match(notes(await run({ apply: false })), /not restarted.*cephadm.*osd\.7/)
  }))

test.run()

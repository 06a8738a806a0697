/** The gate that a destruction, a migration and a backup share with a step, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { destroyCache2, itemFile, memberFile, startPoolLab } from './pool-lab.ts'

test('a guest is not destroyed while the other member is stopped, unless the outage is accepted', () =>
  useAndClose(startPoolLab(), async (bench) => {
    bench.sh('pve1', 'pct stop 121')
    while (bench.hosts.node('cache1').reachable()) await bench.hosts.clock.sleep(2000)
    await bench.commit(destroyCache2)

    for (const apply of [false, true]) {
      const { failure } = await bench.deploy({ apply })
      assertFailure(failure, 'group-below-minimum', ['shut down cache2', 'custom.cache', 'without cache1'])
      assert.match(failure?.next ?? '', '--accept-outage custom.cache')
    }
    assert.ok(bench.isRunning('cache2'))

    const { exit, destroyed, left } = await bench.deploy({ acceptOutage: ['custom.cache'] })
    assert.equal(
      [exit, Object.keys(destroyed ?? {}), left, bench.isRunning('cache2')],
      [0, ['cache2'], undefined, false],
    )
  }))

test('--backup-first does not suspend the last healthy member, and a misspelled outage changes nothing', () =>
  useAndClose(startPoolLab(), async (bench) => {
    const deploy = (flags: object) => bench.deploy({ backupFirst: true, ...flags })
    await bench.commit(memberFile('cache2', { create: { disk: '20GiB' } }))

    const planned = await deploy({ apply: false, without: ['cache1'] })
    assertFailure(planned.failure, 'group-below-minimum', ['back up cache2', 'custom.cache'])
    bench.breakMember('cache1')
    assertFailure((await deploy({})).failure, 'group-unhealthy', ['back up cache2'])

    const misspelled = await deploy({ acceptOutage: ['custom.cahce'] })
    assert.equal([misspelled.exit, misspelled.failure?.next], [2, 'did you mean "custom.cache"?'])
    assert.equal(bench.list('pve1', 'run/backups'), [])

    const { failure } = await deploy({ acceptOutage: ['custom.cache'] })
    assert.equal([failure, bench.list('pve1', 'run/backups').length], [null, 1])
  }))

test('the commit that destroys a member may also repair the other one', () =>
  useAndClose(startPoolLab(), async (bench) => {
    bench.breakMember('cache1')
    await bench.commit({ ...destroyCache2, ...itemFile(['cache1'], 'two') })
    const { failure } = await bench.deploy()
    assert.equal([failure, bench.isRunning('cache2'), bench.read('cache1', 'broken')], [null, false, ''])
  }))

test('a stopped member is destroyed although the other one is down', () =>
  useAndClose(startPoolLab(), async (bench) => {
    bench.breakMember('cache1')
    bench.sh('pve1', 'pct stop 122')
    await bench.commit(destroyCache2)
    assert.equal(Object.keys((await bench.deploy()).destroyed ?? {}), ['cache2'])
  }))

test('a guest is not shut down if the other member fails during the steps', () =>
  useAndClose(startPoolLab(), async (bench) => {
    const { cache } = JSON.parse(itemFile(['cache1'])['services/custom.yaml']) as { cache: object }
    const onChange = [{ run: ['touch', `${bench.hosts.folder('cache1')}/broken`] }]
    const other = { hosts: ['pve1'], soak: 0, files: ['/etc/cache.conf'], onChange }
    await bench.commit({ ...destroyCache2, 'services/custom.yaml': JSON.stringify({ cache, other }) })

    const { failure, printed } = await bench.deploy()
    assertFailure(failure, 'group-unhealthy', ['shut down cache2'])
    assert.not.match(printed, 'shutting down')
  }))

test('a guest is started again if the other member fails during the final backup', () =>
  useAndClose(startPoolLab(), async (bench) => {
    const vzdump = '../.lab/bin/vzdump'
    const failing = `\ntouch '${bench.hosts.folder('cache1')}/broken'\n`
    bench.write('pve1', vzdump, bench.read('pve1', vzdump).replace('\n', failing))
    await bench.commit(destroyCache2)

    const { failure, destroyed } = await bench.deploy()
    assertFailure(failure, 'group-unhealthy', ['shut down cache2'])
    assert.equal([destroyed, bench.isRunning('cache2')], [undefined, true])
  }))

test("a commit that also removes the other guest's bind mount deploys as the refusal advises", () =>
  useAndClose(startPoolLab(), async (bench) => {
    const source = '/mnt/fast/images/122/subvol-122-disk-0.subvol/photos'
    bench.write('pve1', `${source}/one`, 'data')
    await bench.commit(memberFile('cache1', { create: { bindMounts: { '/photos': { source } } } }))
    assert.is((await bench.deploy()).failure, null)

    await bench.commit({ ...destroyCache2, ...memberFile('cache1') })
    const { failure } = await bench.deploy({ acceptOutage: ['custom.cache'] })
    assertFailure(failure, 'guest-not-destroyable', [source])
    assert.match(failure?.next ?? '', 'first deploy it with --without cache2')

    assert.is((await bench.deploy({ without: ['cache2'], acceptOutage: ['custom.cache'] })).failure, null)
    assert.equal(Object.keys((await bench.deploy()).destroyed ?? {}), ['cache2'])
  }))

test('the last healthy member is not migrated, and the advice leads out', () =>
  useAndClose(startPoolLab(), async (bench) => {
    bench.breakMember('cache1')
    await bench.commit(memberFile('cache2', { node: 'pve2' }))

    const { failure } = await bench.deploy()
    assertFailure(failure, 'group-unhealthy', ['restart cache2', 'custom.cache would drop to 0'])
    assert.match(failure?.next ?? '', '--accept-outage custom.cache')
    assert.ok(bench.isRunning('cache2'))

    assert.is((await bench.deploy({ acceptOutage: ['custom.cache'] })).failure, null)
    assert.ok(bench.list('pve2', 'run/guests').includes('122'))
  }))

test.run()

/** Repairs that need other repairs, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startBenchForLab } from '../procedures/restore/recovery-bench.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { memberFile, poolLabFiles, startPoolLab, type PoolBench } from './destruction/pool-lab.ts'
import { commitAndDeploy, itemFiles, readItem, works } from './repair-lab.ts'

const both = ['cache1', 'cache2']

/** The items have a bad file, which takes them down only after its deployment. */
const withBadFiles = (items: Parameters<typeof itemFiles>[0], use: (bench: PoolBench) => Promise<void>) =>
  useAndClose(startPoolLab({ 'files/all/etc/cache.conf': null, ...itemFiles(items, 'bad') }), (bench) => {
    for (const host of both) bench.write(host, 'load', '')
    return use(bench)
  })

test('an item without a group, whose command needs a later step on another host, is tried again', () => {
  const needsStore = works('store', 'cache2')
  const items = {
    client: { hosts: ['cache1'], layer: 'names', probe: needsStore, onChange: needsStore },
    store: { hosts: ['cache2'], layer: 'monitoring' },
  }

  return withBadFiles(items, async (bench) => {
    const { printed } = await commitAndDeploy(bench, itemFiles(items, 'good'))
    assert.match(printed, 'step 1 may need another repair')
    assert.equal([readItem(bench, 'client'), readItem(bench, 'store')], ['good,', ',good'])
    await bench.assertIdle()
  })
})

test('services that need each other are repaired together, and rolled back if that does not help', () => {
  const probe = `${works('left', 'cache1')} && ${works('right', 'cache2')}`
  const items = { left: { hosts: ['cache1'], probe }, right: { hosts: ['cache2'], probe } }

  return withBadFiles(items, async (bench) => {
    const { failure } = await commitAndDeploy(bench, itemFiles(items, 'bad too'), 3)
    assertFailure(failure, 'group-unhealthy', ['still not healthy after all repairs', 'custom.left@cache1'])
    assert.equal([readItem(bench, 'left'), readItem(bench, 'right')], ['bad,', ',bad'])

    await commitAndDeploy(bench, itemFiles(items, 'good'))
    assert.equal([readItem(bench, 'left'), readItem(bench, 'right')], ['good,', ',good'])
  })
})

test('a member that has recovered by itself waits for the repair of the other one', () => {
  const items = {
    base: { hosts: ['cache1'], layer: 'names' },
    top: {
      hosts: both,
      minimum: 1,
      layer: 'monitoring',
      probe: `if test -e etc/base.conf; then ${works('base')}; else ${works('top')}; fi`,
    },
  }

  return withBadFiles(items, async (bench) => {
    const { printed } = await commitAndDeploy(bench, itemFiles(items, 'good'))
    assert.match(printed, 'step 2 may need another repair')
    assert.is(readItem(bench, 'top'), 'good,good')
  })
})

test('a run fails if a later step breaks a member that it has repaired', () => {
  const items = {
    first: { hosts: ['cache1'], layer: 'names' },
    second: { hosts: ['cache2'], layer: 'monitoring', onChange: 'test ! -e load || touch ../cache1/broken' },
  }

  return withBadFiles(items, async (bench) => {
    const { failure } = await commitAndDeploy(bench, itemFiles(items, 'good'), 4)
    assert.is(failure?.where, 'custom.first@cache1')
  })
})

test('the restart of a guest does not fail on an item that a later step repairs through another item', () => {
  const items = { base: { hosts: ['cache1'] }, top: { hosts: ['cache1'], probe: works('base') } }

  return withBadFiles(items, async (bench) => {
    const restart = memberFile('cache1', { create: { features: ['keyctl'] } })
    const { printed } = await commitAndDeploy(bench, { ...restart, 'files/all/etc/base.conf': 'good\n' })
    assert.match(printed, 'pct reboot 121')
    assert.match(printed, 'checking that custom.top@cache1 has recovered')
  })
})

test('a first deployment is rolled back although a group never had a member', () => {
  const items = {
    early: { hosts: both, minimum: 1, layer: 'monitoring' },
    late: { hosts: both, minimum: 1, onChange: 'false' },
  }
  const files = { ...poolLabFiles, 'files/all/etc/cache.conf': null, ...itemFiles(items, 'one') }

  return useAndClose(startBenchForLab(files), async (bench) => {
    const { steps, failure } = await bench.deploy()
    assert.match(failure?.now ?? '', /steps .* were rolled back/, JSON.stringify(failure))
    assert.not(steps.some(({ outcome }) => outcome === 'confirmed'))
    assert.is(bench.read('cache1', 'etc/early.conf'), '')
  })
})

test.run()

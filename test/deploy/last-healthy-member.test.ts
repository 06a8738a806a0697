/** Whatever interrupts a guest spares the last healthy member, and waits for the repair of another. On simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { itemFile, memberFile, startPoolLab, type PoolBench } from './destruction/pool-lab.ts'
import { commitAndDeploy, itemFiles } from './repair-lab.ts'

const both = ['cache1', 'cache2']
const service = { hosts: both, minimum: 1, layer: 'names' }
const repair = itemFile(both, 'two')

async function predict(bench: PoolBench, kind: string, flags: object = {}) {
  const { operations = [], warnings = [], failure } = await bench.deploy({ apply: false, ...flags })
  const refusals = warnings.filter((text) => text.startsWith('--apply would'))
  return { when: operations.find((each) => each.kind === kind)?.when, refusal: failure?.what ?? refusals.join() }
}

test('the last healthy member gets a new address only after the repair of the other one', () =>
  useAndClose(startPoolLab(itemFiles({ cache: service }, 'one')), async (bench) => {
    const readConfig = () => bench.read('pve1', 'etc/pve/nodes/pve1/lxc/122.conf')
    bench.breakMember('cache1')
    await bench.commit(memberFile('cache2', { addresses: { public: '192.0.2.222' } }))

    assert.match((await predict(bench, '')).refusal, 'custom.cache would drop to 0')
    assertFailure((await bench.deploy()).failure, 'group-unhealthy', ['custom.cache would drop to 0'])
    assert.not.match(readConfig(), '192.0.2.222')

    await commitAndDeploy(bench, itemFiles({ cache: { ...service, onChange: 'rm -f broken' } }, 'two'))
    assert.match(readConfig(), '192.0.2.222')
  }))

test('a migration waits for the repair, as the dry run says', () =>
  useAndClose(startPoolLab(), async (bench) => {
    bench.breakMember('cache1')
    await bench.commit(memberFile('cache2', { node: 'pve2' }))
    assertFailure((await bench.deploy({ apply: false })).failure, 'group-unhealthy', ['custom.cache would drop to 0'])

    await bench.commit(repair)
    assert.equal(await predict(bench, 'migrate-guest'), { when: 'after-rollout', refusal: '' })
    assert.is((await bench.deploy()).failure, null)
    assert.ok(bench.list('pve2', 'run/guests').includes('122'))
    await bench.assertIdle()
  }))

test('the reboot for the new name of a VM waits for the repair', () => {
  const vm = memberFile('cache2', { type: 'vm', create: { image: 'local:import/a.qcow2' } })
  return useAndClose(startPoolLab(vm), async (bench) => {
    bench.breakMember('cache1')
    const renamed = { 'guests/cache2.yaml': null, 'guests/spare.yaml': vm['guests/cache2.yaml']! }
    await bench.commit({ ...renamed, ...itemFile(['cache1', 'spare'], 'two') })
    assert.equal(await predict(bench, 'migrate-guest'), { when: 'after-rollout', refusal: '' })

    const { failure, printed } = await bench.deploy()
    assert.is(failure, null)
    assert.match(printed, /cache1 .*confirmed[^]*gets its new name in Proxmox VE, with a restart/)
    await bench.assertIdle()
  })
})

test('--backup-first suspends the last healthy member only after the repair, and before its disk changes', () =>
  useAndClose(startPoolLab(), async (bench) => {
    bench.breakMember('cache1')
    await bench.commit({ ...memberFile('cache2', { create: { disk: '20GiB' } }), ...repair })
    assert.equal(await predict(bench, 'back-up-guest', { backupFirst: true }), { when: 'before-step', refusal: '' })

    const { failure, printed } = await bench.deploy({ backupFirst: true })
    assert.is(failure, null)
    assert.match(printed, /cache1 .*confirmed[^]*backing up before its disks[^]*pve1 .*confirmed/)
  }))

test('a commit that moves a guest and raises or adds a minimum can be reverted', () => {
  const lab = (node: string, keys: object) => ({
    ...memberFile('cache2', { node }),
    ...itemFiles({ cache: { hosts: both, ...keys } }, node),
  })
  return useAndClose(startPoolLab(), async (bench) => {
    await commitAndDeploy(bench, lab('pve2', { minimum: 2 }))
    await commitAndDeploy(bench, lab('pve1', { minimum: 1 }))

    await commitAndDeploy(bench, lab('pve1', {}))
    await commitAndDeploy(bench, lab('pve2', { minimum: 2 }))
    await commitAndDeploy(bench, lab('pve1', {}))
    assert.ok(bench.isRunning('cache2'))
  })
})

test.run()

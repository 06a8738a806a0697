/** Memory and CPUs that are added to a running VM, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { readHostFile, startTestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

function render(memory: string, options: object, source: object = { image: 'local:import/base.qcow2' }) {
  const create = { ...source, cores: 4, options }
  const guest = {
    type: 'vm',
    vmid: 110,
    node: 'pve1',
    os: 'other',
    memory,
    addresses: { public: '192.0.2.110' },
    create,
  }
  return renderGuestLab({
    'nodes/pve2.yaml': null,
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify(guest),
  })
}

for (const [hotplug, memory, vcpus, reboots] of [
  ['memory', '3GiB', 2, false],
  ['memory', '2GiB', 3, true],
  ['cpu', '2GiB', 3, false],
  ['cpu', '3GiB', 2, true],
  [true, '3GiB', 2, true],
] as const)
  test(`with hotplug ${hotplug}, the plan for ${memory} and ${vcpus} vcpus has ${reboots ? 'a' : 'no'} reboot`, () => {
    const before = render('2GiB', { hotplug, numa: true, vcpus: 2 })
    const after = render(memory, { hotplug, numa: true, vcpus })
    const plan = planRollout(before, after, listRenderedFileChanges(before, after), renderers, {
      last: [],
      acceptOutage: [],
    })
    assert.ok(plan.kind !== 'refused')
    assert.equal(
      plan.rollout.waves.flat().map(({ restarts }) => restarts),
      [reboots ? ['wiki'] : undefined],
    )
  })

test('a VM reboots only for what it cannot hot-plug, and is never left unable to start', () => {
  const first = render('2GiB', { hotplug: 'memory,cpu', numa: true, vcpus: 2 })
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(first, 20, renderers, options), async (bench) => {
    const readStart = () => readHostFile(bench, 'pve1', 'run/guests/110')
    const readConfig = () => readHostFile(bench, 'pve1', 'etc/pve/nodes/pve1/qemu-server/110.conf')
    await expectSuccess(bench.deploy(first))
    const start = readStart()

    await expectSuccess(bench.deploy(render('3GiB', { hotplug: 'memory,cpu', numa: true, vcpus: 3 })))
    assert.is(readStart(), start)
    assert.equal(readConfig().match(/^(?:memory|vcpus|\[).*/gm), ['memory: 3072', 'vcpus: 3'])

    // Only the node knows that the VM has memory hotplug.
    const before = readConfig()
    const { failure } = await bench.deploy(render('3000MiB', { vcpus: 3 }, { existing: true }))
    assert.match(failure?.what ?? '', 'could not start with its new settings')
    assert.match(failure?.next ?? '', 'write  memory: 3072MiB')
    assert.is(readConfig(), before)

    await expectSuccess(bench.deploy(render('3072MiB', { hotplug: true })))
    const rebooted = readStart()
    await expectSuccess(bench.deploy(render('4GiB', { hotplug: true })))
    assert.is.not(readStart(), rebooted)
  })
})

test.run()

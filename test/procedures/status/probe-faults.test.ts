/** Probes that involve other hosts or secrets, in `status` and `drift`, on simulated hosts. */
import { appendFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { editGuestGroupLab } from '../../deployment/labs/guest-group-lab.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { renderLabValues } from '../../settings/state.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

async function queryFaults(bench: TestBench, lab: LabRendering, only: readonly string[] = []) {
  const timing = { clock: bench.lab.clock }
  const status = await queryLabDriftStatus(lab, only, bench.connect, {}, false, renderers, undefined, timing)
  return status.faults ?? []
}

const listSubjects = async (...query: Parameters<typeof queryFaults>) =>
  (await queryFaults(...query)).map(({ subject }) => subject)

test("a guest that fails its group's probe is a fault, unless it is stopped on purpose or accepted", () => {
  const corosync = { 'services/corosync.yaml': { cluster: 'talos', links: ['lan'] } }
  const lab = renderLabValues(editGuestGroupLab(corosync))
  const options = { proxmox: 'clustered', uncreatedGuests: ['cp1', 'cp2', 'cp3'] } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(lab, { adopt: true }))
    rmSync(hostFilePath(bench, 'pve3', 'run/guests/103'))
    for (const only of [[], ['cp3']]) assert.equal(await listSubjects(bench, lab, only), [])

    // With a lock, it does not count as stopped on purpose.
    appendFileSync(hostFilePath(bench, 'pve3', 'etc/pve/nodes/pve3/lxc/103.conf'), 'lock: backup\n')
    for (const only of [[], ['cp3']]) assert.equal(await listSubjects(bench, lab, only), ['cp3:groups.talos'])
    assert.equal(await listSubjects(bench, lab, ['cp1']), [])

    const acceptWarnings = [{ rule: 'probe-failed', subject: 'cp3:groups.talos', reason: 'A test' }]
    const accepting = renderLabValues(editGuestGroupLab(corosync, { 'lab.yaml': { acceptWarnings } }))
    assert.equal(await listSubjects(bench, accepting), [])

    // The other nodes miss its vote, which says no more than that it does not answer.
    await bench.lab.node('pve3').kill()
    assert.equal(await listSubjects(bench, lab), [])
    assert.match((await listSubjects(bench, lab, ['pve1'])).join(), /^pve1:corosync/)
  })
})

test("the output of the user's own probe is left out on a host that has secrets", () => {
  const probe = { title: 'it works', run: ['sh', '-c', 'cd "$QUORATE_ROOT"; [ ! -e run/broken ] || ! cat etc/token'] }
  const item = {
    hosts: ['pve1'],
    layer: 'monitoring',
    files: [{ path: '/etc/token', secrets: ['token'] }],
    probe: [probe],
  }
  const lab = renderGuestLab({
    'guests/wiki.yaml': null,
    'services/custom.yaml': JSON.stringify({ app: item }),
    'files/pve1/etc/token.njk': 'using {{ secrets.token }}\n',
  })
  return useAndClose(startTestBench(lab, 20, renderers, { proxmox: 'clustered' }), async (bench) => {
    await expectSuccess(bench.deploy(lab, { adopt: true }))
    writeFileSync(hostFilePath(bench, 'pve1', 'run/broken'), '')

    const [fault] = await queryFaults(bench, lab)
    assert.match(fault?.what ?? '', /expected "it works", .* exited with 1 \(its output is left out/)
    assert.not.match(JSON.stringify(fault), 'using')
  })
})

test.run()

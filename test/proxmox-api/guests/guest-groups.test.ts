/** Groups of guests without a login, in plans and on simulated hosts. test/proxmox/guest-groups.test.ts has real nodes. */
import { appendFileSync, renameSync, rmSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { analyzeFailureScenarios } from '../../../scripts/lib/analysis/analyze-failures.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { buildStatusJsonOutput } from '../../../scripts/commands/status.ts'
import { assertContract } from '../../contracts/contract.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { planEdit } from '../../review/everyday-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { editEveryMember, editGuestGroupLab } from '../../deployment/labs/guest-group-lab.ts'
import { renderLabValues, requireValidLabState } from '../../settings/state.ts'

const restartAll = editEveryMember({ create: { features: ['keyctl', 'nesting'] } })
const noGroup = { 'services/groups.yaml': null }

function restartsByWave(from: LabValues, to: LabValues): readonly string[] | string {
  const { result } = planEdit(from, to)
  if (result.kind === 'refused') return JSON.stringify(result.refusals)
  return result.rollout.waves.map((wave) =>
    wave.flatMap(({ restarts = [], whole }) => [...restarts, ...whole.filter((id) => id === 'groups.talos')]).join(' '),
  )
}

test('members restart one at a time and wait for the group, even in the commit that adds the group', () => {
  const waiting = ['cp1 groups.talos', 'cp2 groups.talos', 'cp3 groups.talos']
  const after = editGuestGroupLab(restartAll)
  assert.equal(restartsByWave(editGuestGroupLab(), after), waiting)
  assert.equal(restartsByWave(editGuestGroupLab(noGroup), after), waiting)
  assert.equal(restartsByWave(editGuestGroupLab(), editGuestGroupLab(restartAll, noGroup)), ['cp1', 'cp2', 'cp3'])
})

test('a restart is refused if the group cannot spare a member', () => {
  const all = { 'services/groups.yaml': { talos: { minimum: 3 } } }
  assert.match(String(restartsByWave(editGuestGroupLab(all), editGuestGroupLab(all, restartAll))), 'groups.talos')
})

test('the rendering with a group, anti-affinity and a device matches its JSON schema', () => {
  const vm = { type: 'vm', create: { template: null, image: 'local:import/a.qcow2', usb: [{ port: '1-2' }] } }
  const apart = { 'services/proxmox.yaml': { antiAffinity: { talos: ['cp1', 'cp2'] } } }
  assertContract(
    'rendering',
    renderLabValues(editGuestGroupLab(editEveryMember({ os: null }), { 'guests/cp1.yaml': vm }, apart)),
  )
})

test('the failure analysis shows that a guest group survives the loss of one node, but not of two', () => {
  const { lab, rendering } = requireValidLabState(editGuestGroupLab())
  const impacts = analyzeFailureScenarios(lab, rendering, renderers, ['node', 'two-nodes'])
  const margins = (hosts: string) =>
    impacts.find((impact) => impact.hosts.join() === hosts)?.groups.map(({ group, margin }) => [group, margin])
  assert.equal([margins('pve1'), margins('pve1,pve2')], [[['groups.talos', 0]], [['groups.talos', -1]]])
})

function withGroup(edit: LabValues, does: (bench: TestBench) => Promise<void>) {
  const rendering = renderLabValues(editGuestGroupLab(edit))
  const options = { proxmox: 'clustered', uncreatedGuests: ['cp1', 'cp2', 'cp3'] } as const
  return useAndClose(startTestBench(rendering, 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(rendering))
    await does(bench)
  })
}

/** Does what HA or an administrator would. */
function moveGuest({ lab }: TestBench, vmid: number, from: string, to: string): void {
  const config = (node: string) => join(lab.folder(to), `etc/pve/nodes/${node}/lxc/${vmid}.conf`)
  mkdirSync(join(config(to), '..'), { recursive: true })
  renameSync(config(from), config(to))
  renameSync(join(lab.folder(from), `run/guests/${vmid}`), join(lab.folder(to), `run/guests/${vmid}`))
}

test('a member that is down blocks the restart of another, and status finds each member on its current node', () =>
  withGroup({}, async (bench) => {
    const restart = (guest: string) => renderLabValues(editGuestGroupLab({ [guest]: restartAll[guest]! }))
    moveGuest(bench, 102, 'pve2', 'pve3')
    await expectSuccess(bench.deploy(restart('guests/cp1.yaml')))
    rmSync(join(bench.lab.folder('pve3'), 'run/guests/103'))
    const rendering = renderLabValues(editGuestGroupLab({ 'guests/cp1.yaml': { create: { features: ['nesting'] } } }))
    const stopped = (await bench.deploy(rendering)).failure
    assertFailure(stopped, 'no-safe-order', ['groups.talos from 2 to 1'])
    assert.match(stopped?.next ?? '', 'start cp3 ("pct start 103" on pve3)')
    // With a lock, it does not count as stopped on purpose.
    appendFileSync(join(bench.lab.folder('pve3'), 'etc/pve/nodes/pve3/lxc/103.conf'), 'lock: backup\n')
    const { failure } = await bench.deploy(rendering)
    assertFailure(failure, 'group-unhealthy', ['groups.talos@cp3', 'tcp://192.0.2.103:50000'])
    const status = await queryLabDriftStatus(rendering, [], bench.connect, undefined, true)
    assertContract('status', buildStatusJsonOutput(status, null, null))
    assert.equal(status.groups?.['groups.talos']?.members['cp2'], { node: 'pve3', fault: null })
    assert.match(formatLabStatus(status, 0), /^groups\.talos {2}2 of 3 up, needs 2\n {2}! cp3 is down/m)
  }))

test("a change of a node's network is refused while two members are on one node", () => {
  const interfaces = { 'services/interfaces.yaml': { hosts: ['nodes'] } }
  return withGroup(interfaces, async (bench) => {
    const rendering = renderLabValues(editGuestGroupLab(interfaces, { 'networks.yaml': { lan: { mtu: 1400 } } }))
    assert.is((await bench.deploy(rendering, { apply: false })).failure, null)
    moveGuest(bench, 102, 'pve2', 'pve3')
    const { failure } = await bench.deploy(rendering, { apply: false })
    assertFailure(failure, 'group-below-minimum', ['cp2 on pve3, cp3 on pve3'])
    assert.is((await bench.deploy(rendering, { apply: false, acceptOutage: ['groups.talos'] })).failure, null)
    moveGuest(bench, 102, 'pve3', 'pve2')
    assert.is((await bench.deploy(rendering, { apply: false })).failure, null)
  })
})

test.run()

/** An option that lifts a guard for one subject leaves the guard in place for every other. Needs no hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { errorFinding, warningFinding } from '../../renderers/shared/model/findings.ts'
import { acceptsWarning } from '../../scripts/lib/definition/accepted-warnings.ts'
import { isLossAccepted } from '../../scripts/lib/deploy/refusals/backups.ts'
import { planRelocations } from '../../scripts/lib/deploy/relocation/plan-relocations.ts'
import type { DeploymentRun } from '../../scripts/lib/engine/run.ts'
import type { StepJob } from '../../scripts/lib/engine/step/job.ts'
import { assertStepSafeToStart } from '../../scripts/lib/engine/step/quorum-gate.ts'
import { createQueryRunner } from '../../scripts/lib/hosts/command-runner.ts'
import type { HostFacts } from '../../scripts/lib/hosts/state/facts.ts'
import { describeUnacceptedGroupOutages, listReasonsToWait } from '../../scripts/lib/procedures/upkeep/health-gates.ts'
import type { UpdateStatus } from '../../scripts/lib/procedures/upkeep/host-status.ts'
import type { DowntimeRequest } from '../../scripts/lib/procedures/upkeep/request.ts'
import { findBackupPolicy } from '../../scripts/lib/proxmox/guests/creation-checks.ts'
import { fakeSession } from '../deployment/raw-calls.ts'
import { fakeRingMember } from '../engine/ring-member.ts'
import { createClusterDouble, createFakeUpkeepHosts, maintenanceLab } from '../procedures/maintenance/cluster-double.ts'
import { everydayLab, wiki } from '../review/everyday-lab.ts'
import { applyMergePatch } from '../settings/lab-files.ts'
import { renderLabValues } from '../settings/state.ts'
import { assertFailure, assertRefused } from '../tools/assert-refused.ts'

test('--accept-loss covers neither another VMID, nor another kind of loss, nor a problem without a name', () => {
  const losses = ['backups@110', 'backups@1100', 'backups@11', 'storage@110', undefined]
  const listAccepted = (...acceptLoss: string[]) =>
    losses.filter((id) => isLossAccepted({ acceptLoss } as unknown as DeploymentRun, id))

  assert.equal(listAccepted('backups@110'), ['backups@110'])
  assert.equal(listAccepted('all', 'backups'), [])
})

test('the gate recounts every group of a step but the one whose outage is accepted', async () => {
  const passGate = (accepted: string) => {
    const { view, ...context } = fakeRingMember(['1.a'])
    const groups = ['corosync', 'dnsmasq'].map((group) => ({ group, during: group === accepted ? 0 : 1, needs: 1 }))
    const step = { groups, missing: [], interrupts: ['corosync@a'] }
    const job = { step, gateHealthChecks: [view], lost: new Set(['b']), nodes: [] }
    return assertStepSafeToStart({ ...context, report() {} }, job as unknown as StepJob)
  }

  await passGate('corosync')
  await assertRefused(passGate('dnsmasq'), 'group-below-minimum', ['corosync'])
})

test('--create-empty waives the search for backups only for its guest', () => {
  const isWaived = (guest: string) => findBackupPolicy(maintenanceLab.rendering, ['web'], guest).isEmptyWanted
  assert.equal(['web', 'shop'].filter(isWaived), ['web'])
})

test('an accepted warning covers neither another subject, nor another rule, nor an error', () => {
  const at = (guest: string) => ({ file: `guests/${guest}.yaml`, path: ['memory'] })
  const findings = [
    warningFinding('no-effect', at('web'), '', ''),
    warningFinding('no-effect', at('web2'), '', ''),
    warningFinding('port-in-use', at('web'), '', ''),
    errorFinding('no-effect', at('web'), '', ''),
  ]

  const accepted = findings.filter((each) => acceptsWarning({ rule: 'no-effect', subject: 'web', reason: '' }, each))
  assert.equal(accepted, findings.slice(0, 1))
})

test('upkeep accepts the outage only of the group that is named', () => {
  const groups = ['dnsmasq', 'corosync'].map((group) => ({ group, during: 0, needs: 1 }))
  const impact = { groups } as unknown as Parameters<typeof describeUnacceptedGroupOutages>[1]

  const outages = describeUnacceptedGroupOutages({ acceptOutage: ['dnsmasq'] }, impact)
  assert.is(outages.length, 1)
  assert.match(outages.join(), 'corosync')
})

test("accepting a node's pools covers neither another node's pools, nor its own other problems", () => {
  const request = { acceptOutage: ['pve1'], command: 'maintenance' } as unknown as DowntimeRequest
  const listReasons = (host: string) =>
    listReasonsToWait(request, { host, busy: ['boot'], poolProblems: ['pool'] } as unknown as UpdateStatus)

  assert.equal(['pve1', 'pve2'].map(listReasons), [['boot'], ['boot', 'pool']])
})

test("--retry-kernel does not replace --power-switch-tried, and neither reboots quorate's own host", async () => {
  const { run, hosts } = createFakeUpkeepHosts({ 'linux-image-2': '2' })
  const countBoots = () => ['pve1', 'pve2', 'pve3'].map((host) => hosts[host]?.boot)
  hosts['pve3']!.way = 'none'

  await run({ retryKernel: true, deployerHosts: ['pve1'] })
  assert.equal(countBoots(), [0, 1, 0])

  await run({ powerSwitchTried: true, deployerHosts: ['pve1'] })
  assert.equal(countBoots(), [0, 1, 1])
})

test('a maintenance does not shut down a router or an HA guest because another outage is accepted', async () => {
  const { rendering } = maintenanceLab
  const guestOrder = rendering.guestOrder!.map((guest) =>
    guest.name === 'nas' ? { ...guest, role: 'router' as const } : guest,
  )
  const acceptOutage = ['way@web', 'guest@nas']
  const cluster = createClusterDouble()

  const withRouter = await cluster.run('start', { target: { ...rendering, guestOrder }, acceptOutage })
  assertFailure(withRouter.failure, 'maintenance-blocked', ['nas'])

  cluster.byName('web').maxmem = 2 ** 35
  assertFailure((await cluster.run('start', { acceptOutage })).failure, 'maintenance-blocked', ['web'])
})

test('the end of a maintenance skips only the checks that are named', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  cluster.setup.busy = 'busy storage: the pool tank is resilvering'
  cluster.state.routers.delete('pve3')

  assertFailure((await cluster.run('end', { acceptOutage: ['pve2'] })).failure, 'upkeep-timeout', ['tank'])
  assertFailure((await cluster.run('end', { acceptOutage: ['pve1', 'dnsmasq'] })).failure, 'group-unhealthy')
})

test("a migration does not take a group below its minimum because another group's outage is accepted", async () => {
  const dns = { 'services/dnsmasq.yaml': { network: 'lan', servers: { wiki: {}, docker: {} } } }
  const deployed = renderLabValues(applyMergePatch(everydayLab, dns))
  const target = renderLabValues(applyMergePatch(everydayLab, { ...dns, [wiki]: { node: 'pve2' } }))
  const guests = [{ vmid: 110, recordedState: 'made', recordedName: 'wiki', name: 'wiki', node: 'pve1', tool: 'pct' }]
  const facts = new Map<string, HostFacts>()
  for (const [host, manifest] of Object.entries(deployed.hosts))
    facts.set(host, { host, manifest, guests, texts: {} } as unknown as HostFacts)

  const resources = btoa(JSON.stringify([{ vmid: 110, type: 'lxc', node: 'pve1', status: 'running' }]))
  const session = fakeSession(() => Promise.resolve({ refused: null, records: [['ended', '0', resources, '']] }))
  const options = { only: [], without: ['docker'], acceptOutage: ['corosync'], relocatesGuests: true }
  const run = { ...options, target, renderers, session, commands: createQueryRunner(session), progress: {} }

  await assertRefused(planRelocations(run as unknown as DeploymentRun, facts), 'group-below-minimum', ['dnsmasq'])
})

test.run()

/** Renames and migrates guests. These changes run without a rollback timer and are never rolled back. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { failed, nullForFailure, reasonOf, type FailureError } from '../../failure.ts'
import { renameRunningContainer } from '../../proxmox/guests/container-name.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { kindOf, pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import type { GuestSummary } from '../../proxmox/guests.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { migrateGuest } from '../../proxmox/migrate-guest.ts'
import { disableHostKeyRegeneration } from '../../proxmox/guests/prepare-system.ts'
import { waitForLogin } from '../../hosts/wait-for-login.ts'
import {
  assertGuestSafeToInterrupt,
  describeGuestInterruption,
  type GuestInterruption,
} from '../../engine/guest-gate.ts'
import { listLeftOutHosts } from '../../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import type { GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import { rebuildDeployedState } from '../../hosts/state/deployed-rendering.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { withDependantsStopped } from '../../engine/storage-dependants.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { createGroupHealthCheck } from '../../engine/step/soak.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { ejectCloudInitDrive, restoreCloudInitDrive, type TargetStorages } from './target-storages.ts'

export interface Relocation extends GuestRenameOrMove {
  readonly live: GuestSummary
  readonly restarts: boolean
  /** Absent if its disks stay on their storages. */
  readonly storages?: TargetStorages
  /** The obstacles that the rollout removes. The guest migrates after it. */
  readonly waitsFor?: readonly string[]
  /** Set if its groups can spare the guest only after the rollout. It then also restarts for its name afterwards. */
  readonly waitsForGroups?: true
  /** The hosts' bundles, once the rollout has run. */
  readonly reached?: PerHost<HostConfigBundle>
}

/** Call for one guest at a time. After a FailureError or a killed run, the next run does the remaining work. */
export async function migrateOrRenameGuest(run: DeploymentRun, facts: LabFacts, relocation: Relocation): Promise<void> {
  const { host, guest, node, needsMove, needsRename, restarts, live } = relocation
  if (!needsMove && !needsRename) return

  const groups = canInterruptServices(relocation)
    ? await assertGuestSafeToInterrupt(run, describeInterruption(run, facts, relocation))
    : []

  run.report({ kind: 'guest', host, detail: describeRelocation(relocation, 'gets its new name', 'migrates') })
  const relocate = () => renameAndMigrate(run, relocation)
  await (restarts ? withDependantsStopped({ run }, node, host, relocate) : relocate())
  run.session.reconnect(host)
  if (!isServing(live)) return

  if (facts.has(host)) await requireLogin(run, host)
  const unhealthy = `the services of ${host} are not healthy on ${needsMove ? guest.node : node}`
  const lost = listLeftOutHosts(run)
  await waitOrFail(run, host, unhealthy, 180, () => createGroupHealthCheck(run.session, run.clock)(groups, lost))
}

/** A VM that is paused stays so when it migrates, and does not answer. */
function isServing({ isRunning, runState }: GuestSummary): boolean {
  return isRunning && runState === undefined
}

/** A new name without a restart interrupts nothing. */
export function canInterruptServices({ live, needsMove, restarts }: Relocation): boolean {
  return isServing(live) && (needsMove || restarts)
}

async function renameAndMigrate(run: DeploymentRun, relocation: Relocation): Promise<void> {
  const { host, guest, node, needsMove, needsRename, restarts, live } = relocation
  const cluster = new Cluster(run, node)
  const renamesVm = needsRename && guest.tool === 'qm'
  if (renamesVm && run.target.hosts[host]?.os !== 'other') await disableHostKeyRegeneration(run.session, host)
  if (needsRename && guest.tool === 'pct') await renameInsideContainer(run, relocation)
  if (needsRename) await cluster.configure({ ...guest, node }, [`--${kindOf(guest).nameKey}`, host])
  if (renamesVm && restarts) {
    await cluster.rebootVm({ ...live, node }, 60 * timeoutFactor(run.session, host))
    await waitOrFail(run, host, `${host} has not started again`, 120, async () =>
      (await isRunningUnderOldName(run.commands, node, guest.vmid)) ? `check the task log of ${node}` : null,
    )
  }
  if (needsMove) await migrateWithDisks(run, relocation)
}

/** Comes before the rename in Proxmox VE, after which no later run would try again. A restart applies the name too. */
async function renameInsideContainer(
  run: DeploymentRun,
  { host, guest, node, live, restarts }: Relocation,
): Promise<void> {
  if (!live.isRunning || restarts || guest.unmanaged === true) return
  await renameRunningContainer(run.commands, node, guest.vmid, host).catch((error: unknown) =>
    reportWarningsOnce(run, [`${host} keeps its old host name until its next start, because ${reasonOf(error)}`]),
  )
}

async function migrateWithDisks(run: DeploymentRun, { host, guest, node, live, storages }: Relocation): Promise<void> {
  const migration = { guest: live, name: host, to: guest.node, storageMap: storages?.map }
  const slot = storages?.cloudInitSlot
  if (slot === undefined) return await migrateGuest(run, migration)

  await ejectCloudInitDrive(run, node, guest.vmid, slot)
  try {
    await migrateGuest(run, migration)
  } catch (error) {
    // If this fails too, the relocation's record makes the next run restore the drive.
    await restoreCloudInitDrive(run, node, guest.vmid, slot).catch(nullForFailure)
    throw error
  }
  await restoreCloudInitDrive(run, guest.node, guest.vmid, slot)
}

export function deployedLab({ target }: DeploymentRun, facts: LabFacts) {
  return rebuildDeployedState(target.lab, facts.values())
}

export function describeInterruption(run: DeploymentRun, facts: LabFacts, relocation: Relocation): GuestInterruption {
  const { host, node, restarts, reached } = relocation
  const action = `${restarts ? 'restart' : 'migrate or rename'} ${host}`
  // The guests that use its storage do not notice a live migration.
  return describeGuestInterruption(run, facts, { guest: host, action, node, affectsDependants: restarts, reached })
}

/** `rename` and `migrate` are the verbs, in the tense that the message needs. */
export function describeRelocation(relocation: Relocation, rename: string, migrate: string): string {
  const actions = relocation.needsRename ? [`${rename} in Proxmox VE`] : []
  const pairs = [...(relocation.storages?.map ?? [])].map((pair) => pair.join(' to '))
  const disks = pairs.length === 0 ? '' : ` (disks from ${pairs.join(', from ')})`
  if (relocation.needsMove) actions.push(`${migrate} from ${relocation.node} to ${relocation.guest.node}${disks}`)
  return `${actions.join(' and ')}${relocation.restarts ? ', with a restart' : ''}`
}

async function requireLogin(run: DeploymentRun, host: string): Promise<void> {
  const problem = await waitForLogin(run, host, { seconds: 300 })
  if (problem === null) return
  throw stoppedError('guest-unreachable', host, `${host} is unreachable: ${problem.what}`, problem.next)
}

async function waitOrFail(
  run: DeploymentRun,
  host: string,
  what: string,
  seconds: number,
  obstacle: () => Promise<string | null>,
): Promise<void> {
  const reason = await waitUntilClear(run, { problem: what }, seconds, obstacle)
  if (reason !== null) throw stoppedError('guest-relocation-timeout', host, `${what}: ${reason}`, null)
}

function stoppedError(code: FailureCode, host: string, what: string, advice: string | null): FailureError {
  const next = advice === null ? `fix the problem and deploy again; ${ifOnlyTooSlow}` : `${advice}; then deploy again`
  return failed(code, host, { what, now: `the run stopped at ${host}`, next })
}

/**
 * Proxmox VE keeps the old name of a running VM in the section "special:cloudinit" until its next start (qemu-server
 * 9.2.6, QemuServer.pm).
 */
export async function isRunningUnderOldName(commands: PveQueryRunner, node: string, vmid: number): Promise<boolean> {
  const path = pmxcfsGuestPath({ node, type: 'qemu', vmid })
  return parseGuestConfig((await readPmxcfsFiles(commands, node, [path])).get(path) ?? '').bootedWith.has('name')
}

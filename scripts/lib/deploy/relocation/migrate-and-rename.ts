/**
 * Renames and migrates guests. These changes run without a rollback timer and are never rolled back.
 */
import { listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { createHostDowntimeModel } from '../../rollout/safety/host-downtime.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import type { PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { migrateGuest, formatMigrateCommand } from '../../proxmox/migrate-guest.ts'
import { disableHostKeyRegeneration } from '../../proxmox/guests/prepare-system.ts'
import { waitForLogin } from '../../hosts/wait-for-login.ts'
import type { LockedDeploymentRun, DeploymentRun } from '../../engine/run.ts'
import type { GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import { rebuildDeployedStateFromManifests } from '../../hosts/state/deployed-rendering.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { withDependantsStopped } from '../../engine/stopped-dependants.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { createGroupHealthCheck } from '../../engine/step/group-health-check.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { isRunningUnderOldName } from './unfinished-renames.ts'

export interface GuestMigrationOrRename extends GuestRenameOrMove {
  readonly live: PveClusterGuestSummary
  readonly restarts: boolean
  /** The obstacles that the rollout removes. The guest migrates after it. */
  readonly waitsFor?: readonly string[]
}

type RelocatingRun = Pick<
  DeploymentRun,
  'target' | 'without' | 'acceptOutage' | 'session' | 'commands' | 'clock' | 'report'
> &
  Partial<Pick<LockedDeploymentRun, 'keepLease'>>

export function deployedLab({ target }: Pick<DeploymentRun, 'target'>, facts: LabFacts) {
  return rebuildDeployedStateFromManifests(target.lab, facts.values())
}

export function migrateCommand({ guest }: GuestRenameOrMove): readonly string[] {
  return formatMigrateCommand({ type: kindOf(guest).type, vmid: guest.vmid, isRunning: true }, guest.node)
}

export function listGroupMargins(
  run: Pick<DeploymentRun, 'target' | 'without'>,
  facts: LabFacts,
  { host, node, restarts }: GuestRenameOrMove & { readonly restarts?: boolean },
) {
  // The guests that use its storage do not notice a live migration.
  const guestOrder = restarts === true ? listStorageUsers(run.target) : []
  return createHostDowntimeModel(
    listRenderedAvailabilityGroups({ ...deployedLab(run, facts), guestOrder }),
    { [host]: node },
    run.without,
  )(host).groups
}

function describeRelocation({ guest, node, needsMove, needsRename, restarts }: GuestMigrationOrRename): string {
  const actions = [
    ...(needsRename ? ['gets its new name in Proxmox VE'] : []),
    ...(needsMove ? [`migrates from ${node} to ${guest.node}`] : []),
  ]
  return `${actions.join(' and ')}${restarts ? ', with a restart' : ''}`
}

/**
 * Call for one guest at a time. Throws a FailureError on failure. After a failed or killed run, the next run does the
 * remaining work.
 */
export async function migrateOrRenameGuest(
  run: RelocatingRun,
  facts: LabFacts,
  relocation: GuestMigrationOrRename,
): Promise<void> {
  const { host, guest, node, needsMove, needsRename, restarts, live } = relocation
  if (!needsMove && !needsRename) return
  const touched = new Set(listGroupMargins(run, facts, relocation).map(({ group }) => group))
  const groups = listRenderedAvailabilityGroups(deployedLab(run, facts)).filter(
    ({ id }) => touched.has(id) && !run.acceptOutage.includes(id),
  )
  // A VM that is paused stays so when it migrates, and does not answer.
  const isServing = live.isRunning && live.runState === undefined
  const waitForHealth = (what: string, seconds: number) =>
    waitOrFail(run, host, what, seconds, async () =>
      isServing ? await createGroupHealthCheck(run.session, run.clock)(groups, run.without) : null,
    )
  await waitForHealth(`it is not safe to migrate or restart ${host}`, 60)
  run.report({ kind: 'guest', host, detail: describeRelocation(relocation) })
  const relocate = () => renameAndMigrate(run, relocation)
  await (restarts ? withDependantsStopped({ run }, node, host, relocate) : relocate())
  const destination = needsMove ? guest.node : node
  run.session.reconnect(host)
  if (facts.has(host) && isServing) await requireLogin(run, host)
  await waitForHealth(`the services of ${host} are not healthy on ${destination}`, 180)
}

async function renameAndMigrate(
  run: RelocatingRun,
  { host, guest, node, needsMove, needsRename, restarts, live }: GuestMigrationOrRename,
): Promise<void> {
  const cluster = new Cluster(run, node)
  const renamesVm = needsRename && guest.tool === 'qm'
  if (renamesVm && run.target.hosts[host]?.os !== 'other') await disableHostKeyRegeneration(run.session, host)
  if (needsRename) await cluster.configure({ ...guest, node }, [`--${kindOf(guest).nameKey}`, host])
  if (renamesVm && restarts) {
    await cluster.rebootVm({ ...live, node }, 60 * timeoutFactor(run.session, host))
    await waitOrFail(run, host, `${host} has not started again`, 120, async () =>
      (await isRunningUnderOldName(run.commands, node, guest.vmid)) ? `check the task log of ${node}` : null,
    )
  }
  if (needsMove) await migrateGuest(run, { guest: live, name: host, to: guest.node })
}

async function requireLogin(run: RelocatingRun, host: string): Promise<void> {
  const problem = await waitForLogin(run, host, { seconds: 300 })
  if (problem === null) return
  throw stoppedError('guest-unreachable', host, `${host} is unreachable: ${problem.what}`, problem.next)
}

async function waitOrFail(
  run: RelocatingRun,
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

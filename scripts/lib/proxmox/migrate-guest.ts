/** Migrates a guest, and waits until it has arrived. Based on pve-ha-manager 5.2.0 (Manager.pm, Resources/). */
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { failed, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { requireCommandSuccess, type HostCommandRunner } from '../hosts/command-runner.ts'
import { truncateOutput } from '../hosts/truncate-output.ts'
import { ifOnlyTooSlow } from '../ssh/too-slow.ts'
import type { HostCommands } from '../hosts/hosts.ts'
import { waitUntilClear } from '../hosts/wait-until-clear.ts'
import { isStopped } from './guest-power.ts'
import { findClusterGuest, findCurrentGuest, queryNewestGuestTask, type GuestSummary } from './guests.ts'
import { describeHaError, isMovedByHa } from './ha-states.ts'
import { listReplicationJobs } from './jobs.ts'
import { queryPveBwlimitArgs } from './limits.ts'
import type { StorageMap } from './guests/mobility/migration-obstacles.ts'

export interface GuestMigration {
  /** The guest before the migration. */
  readonly guest: GuestSummary
  /** What messages call the guest. */
  readonly name: string
  readonly to: string
  readonly storageMap?: StorageMap | undefined
}

export const migrationTimeoutSeconds = 3600
/** Enough for the HA managers and pvestatd, which run every ten seconds. */
const settleSeconds = 120
export const lockedByReplication: RegExp = /can't lock file '[^']*pve-migrate-/

/** Throws a FailureError as soon as the migration has failed. A running container is restarted. */
export async function migrateGuest(tools: HostCommands, migration: GuestMigration): Promise<void> {
  let problem = await tryMigration(tools, migration)
  // A replication job may have started between the wait for it and the migration.
  if (problem !== null && lockedByReplication.test(problem)) problem = await tryMigration(tools, migration)
  if (problem === null) return
  const what = `${migration.name} did not migrate to ${migration.to}: ${problem}`
  throw migrationError('guest-migration-failed', migration, what)
}

/** Without the bandwidth limit. */
export function formatMigrateCommand(
  { type, vmid, isRunning }: Pick<GuestSummary, 'type' | 'vmid' | 'isRunning'>,
  to: string,
  storageMap: StorageMap = new Map(),
): readonly string[] {
  const pairs = [...storageMap].map((pair) => pair.join(':')).join(',')
  const storages = pairs === '' ? [] : [type === 'qemu' ? '--targetstorage' : '--target-storage', pairs]

  if (type === 'qemu') return ['qm', 'migrate', String(vmid), to, '--online', '--with-local-disks', ...storages]
  return ['pct', 'migrate', String(vmid), to, ...(isRunning ? ['--restart'] : []), ...storages]
}

/** Returns why the migration failed, or null once the guest has arrived. */
async function tryMigration(tools: HostCommands, migration: GuestMigration): Promise<string | null> {
  const { commands } = tools
  const { guest: planned, name, to } = migration
  await waitForRunningReplication(tools, migration)
  const found = await findCurrentGuest(commands, planned.node, planned.vmid)
  if (found?.node === to) return null
  // The checks for obstacles hold only for the planned node.
  if (found?.node !== planned.node) return `it is no longer on ${planned.node}`
  const guest = { ...planned, ha: found.ha, isRunning: planned.isRunning && !isStopped(found) }
  const findHaFailure = guest.ha === '' ? null : await watchHaMigration(tools, guest)
  const command = formatMigrateCommand(guest, to, migration.storageMap)
  const args = [...command, ...(await queryPveBwlimitArgs(commands, guest.node))]
  const result = await commands.run(guest.node, args)
  const lockError = result.stdout.split('\n').find((line) => lockedByReplication.test(line))
  if (result.exit !== 0 && lockError !== undefined) return truncateOutput(lockError, 300)
  requireCommandSuccess(guest.node, args.join(' '), result)
  let failure: string | null = null
  const seconds = findHaFailure === null ? settleSeconds : migrationTimeoutSeconds
  await waitOrThrow(tools, migration, `${name} has not finished migrating to ${to}`, seconds, async () => {
    const now = await findClusterGuest(commands, to, guest.vmid)
    if (now === undefined) return 'it is on no node'
    const isSettled = now.lock !== 'migrate' && !isMovedByHa(now) && (now.isRunning || !guest.isRunning)
    failure = (await findHaFailure?.(now)) ?? null
    return failure !== null || (now.node === to && isSettled) ? null : `it is on ${now.node}`
  })
  return failure
}

/** HA stops a container before it finds that a replication job holds the migration lock. */
async function waitForRunningReplication(tools: HostCommands, migration: GuestMigration): Promise<void> {
  const { node, vmid } = migration.guest
  const findRunningJob = async () => {
    const job = (await listReplicationJobs(tools.commands, node)).find((each) => each.vmid === vmid && each.isRunning)
    return job === undefined ? null : `see job ${job.id} in "pvesr status" on ${node}`
  }
  if ((await findRunningJob()) === null) return
  const what = `${migration.name} is still being replicated`
  await waitOrThrow(tools, migration, what, migrationTimeoutSeconds, findRunningJob)
}

/**
 * For an HA guest, the command only queues the migration and exits with 0. Call this before the command. The returned
 * function takes the guest's current state, and tells why HA has given up, or null if it has not.
 */
async function watchHaMigration({ commands, clock }: HostCommands, guest: GuestSummary) {
  const findTaskError = await watchMigrationTasks(commands, guest)
  let hasStarted = false
  let startDeadline = Infinity
  return async (now: GuestSummary): Promise<string | null> => {
    startDeadline = Math.min(startDeadline, clock.now() + settleSeconds * 1000 * timeoutFactor(commands))
    hasStarted ||= isMovedByHa(now) || now.node !== guest.node
    const haError = describeHaError(now)
    if (haError !== null || isMovedByHa(now) || now.node !== guest.node) return haError
    const error = await findTaskError()
    if (error !== null) return error
    if (hasStarted) return `HA has returned it to ${guest.node}`
    return clock.now() < startDeadline ? null : 'HA has not started the migration'
  }
}

/** The returned function gives the error of a migration that has failed on the guest's node since this call, or null. */
export async function watchMigrationTasks(
  commands: HostCommandRunner,
  guest: GuestSummary,
): Promise<() => Promise<string | null>> {
  const queryTask = () => queryNewestGuestTask(commands, guest, guest.type === 'lxc' ? 'vzmigrate' : 'qmigrate')
  const earlier = await queryTask()
  return async () => {
    const task = await queryTask()
    return task?.error != null && task.id !== earlier?.id ? truncateOutput(task.error, 300) : null
  }
}

async function waitOrThrow(
  tools: HostCommands,
  migration: GuestMigration,
  what: string,
  seconds: number,
  findBlocker: () => Promise<string | null>,
): Promise<void> {
  const reason = await waitUntilClear(tools, { problem: what }, seconds, findBlocker)
  if (reason !== null) throw migrationError('guest-relocation-timeout', migration, `${what}: ${reason}`)
}

function migrationError(code: FailureCode, { guest, name }: GuestMigration, what: string): FailureError {
  const now = 'the run stopped at this migration; guests that have already migrated stay on their new nodes'
  const next = `check the task log of ${guest.node}, fix the problem and run again${code === 'guest-relocation-timeout' ? `; ${ifOnlyTooSlow}` : ''}`
  return failed(code, name, { what, now, next })
}

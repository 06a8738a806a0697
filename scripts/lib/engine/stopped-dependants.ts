/**
 * Shuts down the dependants of a storage server while it restarts. A node records them in
 * /var/lib/quorate/stopped-guests first, so that the next run starts them if this one is killed.
 */
import { findStorageDependants, listStorageUsers } from '../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { asFailure, FailureError, refused, reworded } from '../failure.ts'
import type { GroupHealthCheckSpec } from '../hosts/groups/group-health.ts'
import { buildRestartedGuestHealthCheck } from '../hosts/groups/host-health.ts'
import { queryHostNetworkSockets } from '../hosts/client/inspection.ts'
import {
  listRunningDependants,
  mergeDependants,
  startDependants,
  stopDependants,
  readStoppedDependants,
  writeStoppedDependants,
  type Dependant,
  type DependantTools,
} from '../proxmox/guests/dependants.ts'
import { isStopped, queryGuestPower } from '../proxmox/guest-power.ts'
import { findClusterGuestByVmid } from '../proxmox/guests.ts'
import { addLiveStorageUsers } from '../proxmox/storage-users.ts'
import { waitUntilGroupsStayHealthy } from './step/soak.ts'
import type { DeploymentRun } from './run.ts'

interface DependantsContext {
  /** Without a session, the caller waits for SSH access to the started guests itself. */
  readonly run: Pick<DeploymentRun, 'target' | 'without' | 'commands' | 'clock' | 'report'> &
    Partial<Pick<DeploymentRun, 'session' | 'progress'>>
}

/** Refuses if the run would cut itself off by stopping a dependant. */
export async function refuseUnstoppableDependants(
  run: Pick<DeploymentRun, 'target' | 'session'>,
  node: string,
  server: string,
): Promise<void> {
  const dependants = findStorageDependants(run.target, [server])
  if (dependants.length === 0) return
  const [client = ''] = (await queryHostNetworkSockets(run.session, node)).client.connection?.split(' ') ?? []
  const deployerGuest = dependants.find(({ addresses }) => addresses.includes(client))
  if (deployerGuest === undefined) return
  const what = `${deployerGuest.name} must be shut down while ${server} restarts, but quorate connects from ${deployerGuest.name}`
  throw refused('dependant-not-stopped', server, { what, next: 'deploy with --postpone-restarts' })
}

/**
 * Returns the guests that it has stopped. A stopped server is not restarted, so its dependants are left alone. Asks the
 * nodes again, because disks may have been added or moved since the plan.
 */
export async function recordAndStopDependants(
  context: DependantsContext,
  node: string,
  server: string,
): Promise<readonly Dependant[]> {
  const { run } = context
  const tools = toTools(context)
  const lab = await addLiveStorageUsers(run.commands, run.target, (host) => !run.without.includes(host))
  const vmid = listStorageUsers(lab).find(({ name }) => name === server)?.vmid ?? 0
  const live = await findClusterGuestByVmid(run.commands, node, vmid)
  if (live === undefined || isStopped(await queryGuestPower(run.commands, live))) return []
  const running = await listRunningDependants(tools, node, lab, [server], run.without)
  if (running.length === 0) return []
  const recorded = await readStoppedDependants(run.commands, node)
  await writeStoppedDependants(run.commands, node, mergeDependants(lab, recorded, running))
  await stopDependants(tools, node, running)
  return running
}

/** Returns the guests that were recorded. Those that do not start stay in the record. */
export async function startRecordedDependants(
  context: DependantsContext,
  node: string,
  options: { readonly storageSeconds?: number } = {},
): Promise<readonly Dependant[]> {
  const { run } = context
  const { session, progress } = run
  const recorded = await readStoppedDependants(run.commands, node)
  const remaining = new Set(recorded)
  const onStarted = (dependant: Dependant) => {
    remaining.delete(dependant)
    session?.reconnect(dependant.name)
    if (progress !== undefined) (progress.restartedDependants ??= new Set()).add(dependant.name)
    return writeStoppedDependants(run.commands, node, [...remaining])
  }
  await startDependants(toTools(context), node, recorded, { ...options, onStarted })
  // Whatever logs in next reports a guest that stays unreachable.
  const groups = listLoginChecks(run.target, recorded)
  if (session !== undefined)
    await waitUntilGroupsStayHealthy({ ...run, session }, { groups, lost: new Set(), until: Infinity })
  return recorded
}

/** quorate logs in only to the guests on which it manages files. */
export function listLoginChecks(
  { hosts }: LabRendering,
  guests: readonly Dependant[],
): readonly GroupHealthCheckSpec[] {
  return guests
    .filter(({ name }) => (hosts[name]?.parts ?? []).length > 0)
    .map(({ name }) => buildRestartedGuestHealthCheck(name, hosts[name]?.way.guest?.tool ?? 'pct', null))
}

/** Starts the dependants again even if `restart` fails, and returns them. If they cannot start, it throws that failure. */
export async function withDependantsStopped(
  context: DependantsContext,
  node: string,
  server: string,
  restart: () => Promise<void>,
): Promise<readonly Dependant[]> {
  if (findStorageDependants(context.run.target, [server]).length === 0) return await restart().then(() => [])
  try {
    await recordAndStopDependants(context, node, server)
    await restart()
  } catch (error) {
    if (error instanceof FailureError && error.exit !== 5)
      await startRecordedDependants(context, node).catch((thrown: unknown) => {
        const later = asFailure(thrown)
        throw reworded(later, { what: `${error.failure.what}; ${later.failure.what}` })
      })
    throw error
  }
  return await startRecordedDependants(context, node)
}

function toTools({ run }: DependantsContext): DependantTools {
  return {
    commands: run.commands,
    clock: run.clock,
    nodeInMaintenance: run.progress?.maintenance?.node,
    reportProgress: (host, detail) => run.report({ kind: 'guest', host, detail }),
  }
}

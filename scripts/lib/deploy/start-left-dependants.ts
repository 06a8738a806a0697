/** A run needs to log in to the guests that it manages, so it first starts those that an earlier run left shut down. */
import { createRunRefusedError, FailureError } from '../failure.ts'
import { readStoppedDependants } from '../proxmox/guests/dependants-record.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import { inspectAfterKilledRun } from '../engine/after-failure/wait-for-killed-run.ts'
import { createLockedContext, resumeEarlierRuns } from './execute-run.ts'
import type { OperationKind } from '../engine/operation-kind.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { inspectHostsBeforeLocking, listSkippedHosts, lockHostsAndStartDeployment } from './start.ts'
import { createQueryRunner } from '../hosts/command-runner.ts'

/** Like `inspectHostsBeforeLocking`. If recorded guests do not answer, it finishes the earlier run under a lease. */
export function inspectHostsAfterStartingDependants(
  run: DeploymentRun,
  kinds: readonly OperationKind[],
): Promise<ReadonlyMap<string, HostFacts>> {
  return inspectAfterKilledRun(run, () => inspectOrStartDependants(run, kinds))
}

async function inspectOrStartDependants(
  run: DeploymentRun,
  kinds: readonly OperationKind[],
): Promise<ReadonlyMap<string, HostFacts>> {
  const { checks } = run.progress
  try {
    const facts = await inspectHostsBeforeLocking(run, checks)
    if (!run.apply || !mayHaveInterruptedReboot(run, facts)) return facts
  } catch (error) {
    const isUnreachable = error instanceof FailureError && error.failure.code === 'host-unreachable'
    const stopped = isUnreachable ? await listStoppedGuests(run) : []
    if (stopped.length === 0) throw error
    const names = stopped.join(', ')
    if (!run.apply) {
      const what = `an earlier run has shut down ${names} for the restart of a storage server`
      const next = `"quorate deploy --apply" starts ${names} first; to see the plan now, add --without ${stopped.join(' ')}`
      throw createRunRefusedError('dependant-not-started', what, names, next)
    }
    await resumeWithoutGuests({ ...run, without: [...listSkippedHosts(run), ...stopped] }, kinds)
    return await inspectHostsBeforeLocking(run, checks)
  }
  await resumeWithoutGuests({ ...run, without: listSkippedHosts(run) }, kinds)
  return await inspectHostsBeforeLocking(run, checks)
}

/** The rollback of a step starts a guest that the step's reboot has left stopped. */
function mayHaveInterruptedReboot({ progress }: DeploymentRun, facts: ReadonlyMap<string, HostFacts>): boolean {
  const states = [...facts.values()].flatMap(({ pve, generations }) => (pve === null ? [] : generations))
  return (
    (progress.stoppedGuests?.size ?? 0) > 0 && states.some(({ state }) => state === 'armed' || state === 'reverting')
  )
}

async function listStoppedGuests({ session, progress: { facts }, without }: DeploymentRun): Promise<readonly string[]> {
  const names: string[] = []
  for (const { host, hasStoppedGuests } of facts.values())
    if (hasStoppedGuests === true)
      names.push(...(await readStoppedDependants(createQueryRunner(session), host)).map(({ name }) => name))
  return names.filter((name) => !facts.has(name) && !without.includes(name))
}

async function resumeWithoutGuests(run: DeploymentRun, kinds: readonly OperationKind[]): Promise<void> {
  const { checks } = run.progress
  const facts = await inspectHostsBeforeLocking(run)
  await refuseIfPreflightCheckFails('ownership', { request: run, facts }, checks)
  checks.finish()
  const locked = await lockHostsAndStartDeployment(run)
  try {
    await resumeEarlierRuns(createLockedContext(locked), kinds)
  } finally {
    await locked.release()
  }
}

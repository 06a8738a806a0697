/** Lets a deployment continue without the guests that are stopped on purpose. */
import { refused } from '../failure.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { listPendingChanges } from '../proxmox/guests/pending-changes.ts'
import { adviseToStart, findStoppedGuests, listUninspectedGroupMembers } from '../proxmox/guests/stopped-guests.ts'
import { findRenamedOrMovedGuests } from '../hosts/state/guest-edits.ts'
import { findOutdatedFiles } from '../hosts/state/assess.ts'
import type { LabInspection } from '../hosts/state/survey.ts'
import { leaveOutHosts, listLeftOutHosts, mapStoppedGuests } from './left-out.ts'
import type { DeploymentRun, LockedRun } from './run.ts'

/** Notes the stopped guests in the run's progress, and returns the inspection without them. */
export async function skipStoppedGuests(
  run: DeploymentRun,
  inspection: LabInspection,
  deployedCommit: string | null,
): Promise<LabInspection> {
  const { session, target, renderers, checkout, progress } = run
  const { facts } = inspection
  const members = listUninspectedGroupMembers(target, inspection, listLeftOutHosts(run))
  // Their state matters only if something changes, and asking for it would slow down a run with nothing to do.
  const mayInterrupt = () =>
    findOutdatedFiles(facts, target).some(({ host }) => facts.has(host)) ||
    findRenamedOrMovedGuests(facts, target).length > 0
  const toQuery = members.length > 0 && mayInterrupt() ? members : []
  const found = await findStoppedGuests(session, target, inspection, toQuery)
  const stopped = await listPendingChanges(session, { target, renderers, checkout, deployedCommit }, found)
  for (const [name, guest] of stopped) leaveOutHosts(progress, [name], { kind: 'stopped', guest })
  return found
}

/** The guests were found before the lease. The plan would change one that runs now without restarting it. */
export async function refuseStartedGuests({ session, target, facts, progress }: LockedRun): Promise<void> {
  const names = [...mapStoppedGuests(progress).keys()]
  const inspection = { facts, unreachable: new Map(), reachableErrors: new Map() }
  const { stopped } = await findStoppedGuests(session, target, inspection, names)
  const name = names.find((each) => !stopped.has(each))
  if (name === undefined) return
  const what = `${name} was stopped when this run began, but it may be running now`
  throw refused('guest-state-changed', name, { what, next: 'deploy again' })
}

/** After its next start, the guest would run with settings that do not work together with those of the others. */
export function refuseLockstepWithoutStoppedGuests(
  { progress }: Pick<DeploymentRun, 'progress'>,
  { waves }: Rollout,
): void {
  const services = new Set(waves.flat().flatMap(({ service, lockstep }) => (lockstep === undefined ? [] : [service])))
  for (const [name, guest] of mapStoppedGuests(progress)) {
    const change = guest.status.pendingChanges.find(({ service, kind }) => kind !== 'new' && services.has(service))
    if (change === undefined) continue
    throw refused('no-safe-order', name, {
      what: `${change.service} must change on all its hosts together, but ${name} is stopped, and would start with settings that conflict with the new ones`,
      next: `${adviseToStart(name, guest)} and deploy again; if it will not be started with its old files, remove it from the lab, or add --without ${name}`,
      suggests: { without: [name] },
    })
  }
}

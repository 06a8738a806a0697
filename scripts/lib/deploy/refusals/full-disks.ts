/** A full disk refuses only a run that has to write there. Other runs leave that host's records as they are. */
import { listLeftOutHosts } from '../../engine/left-out.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { canLockWithout } from '../../hosts/lease/majority.ts'
import type { OperationDescription } from '../../hosts/operations/operation.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { hostsSharingPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import { listFullHosts, refuseFullDisks } from '../../hosts/state/readiness.ts'
import { describeKilledRunLeftovers } from '../../hosts/state/unfinished-steps.ts'
import { findReconfiguredGuests, getsSpaceFirst } from '../reconfigured-guests.ts'
import { collectWrittenHosts, listPlannedChanges } from '../step-writes.ts'

export function refuseWritesToFullDisks(
  run: DeploymentRun,
  state: RolloutState,
  operations: readonly OperationDescription[],
): void {
  const { facts, rollout, target } = state
  const full = listFullHosts(facts)
  if (full.length === 0 || rollout.waves.length + operations.length === 0) return

  // Every node keeps a copy of /etc/pve on its own disk.
  const pmxcfsWriters = [
    ...listPlannedChanges(rollout).flatMap(({ host, path }) => (path.startsWith('/etc/pve/') ? [host] : [])),
    ...(rollout.makes ?? []).flatMap(({ host }) => target.guests?.[host]?.node ?? []),
  ]
  const written = new Set([
    ...collectWrittenHosts(rollout.waves.flat()),
    ...operations.flatMap(({ hosts }) => hosts),
    ...pmxcfsWriters.flatMap((node) => hostsSharingPmxcfs(facts, node).map(({ host }) => host)),
  ])
  const writtenFirst = new Set([
    ...listHostsNeededToStart(run, facts),
    ...operations.flatMap(({ when, hosts }) => (when === 'before-rollout' ? hosts : [])),
  ])

  const guests = findReconfiguredGuests(state)
  const blocked = full.filter(
    (host) => writtenFirst.has(host) || (written.has(host) && !getsSpaceFirst(guests.get(host))),
  )
  refuseFullDisks(facts, target, blocked)
}

/** The hosts that a run writes to before it has a plan: those with unfinished steps, and the nodes that its lock needs. */
export function listHostsNeededToStart(run: DeploymentRun, facts: LabFacts): readonly string[] {
  const { target } = run
  const full = listFullHosts(facts)
  const needsAllNodes = full.length > 0 && !canLockWithout(target, [...listLeftOutHosts(run), ...full])

  return full.filter(
    (host) =>
      (needsAllNodes && target.hosts[host]?.kind === 'node') ||
      describeKilledRunLeftovers([facts.get(host)!]).length > 0,
  )
}

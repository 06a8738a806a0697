/** Starts a run: inspects every host and, if there is something to write, takes the lease and fences the hosts. */
import { findDriftedFiles } from '../hosts/state/assess.ts'
import { uncollectedChecks, type Checks } from '../hosts/operations/checks.ts'
import { assumeQdeviceCertificatesCopied, assumeQuorumDeviceSetUp } from '../proxmox/cluster/quorum-device.ts'
import { predictFactsAfterNodeRemoval } from '../proxmox/cluster/check-node-replacement.ts'
import { dedupeFilesSharedByPmxcfs } from '../hosts/state/pmxcfs-sharing.ts'
import { describePendingGuestChanges } from '../hosts/state/guest-options.ts'
import { findSelectedUnitBootProblems } from '../hosts/state/boot-units.ts'
import { forgetReason, isLeftOut, isLeftOutByRequest, listLeftOutHosts } from '../engine/left-out.ts'
import { isHostManifestUpToDate } from '../engine/host-records.ts'
import type { LockedRun, DeploymentRun } from '../engine/run.ts'
import {
  hostReadinessChecks,
  listFullHosts,
  refuseFullDisks,
  refuseUnreachableHosts,
} from '../hosts/state/readiness.ts'
import { inspectHostsConcurrently, inspectLabHosts } from '../hosts/state/survey.ts'
import { addUncreatedGuests } from '../proxmox/guests/missing-guests.ts'
import { skipStoppedGuests } from '../engine/stopped-guests.ts'
import { listGuestsWithRecordedFiles } from '../hosts/state/guest-files.ts'
import { hostsToInspect } from '../bundle/select-hosts.ts'
import { describeKilledRunLeftovers } from '../hosts/state/unfinished-steps.ts'
import type { LabFacts, HostFacts } from '../hosts/state/facts.ts'
import { withLease } from '../hosts/lease/with-lease.ts'
import { describeDebianReleaseMismatches, describeUbuntuMismatch } from './debian-release-mismatch.ts'
import { isFirstDeployment } from './commit-records.ts'
import {
  excuseRecreatedGuests,
  refuseUnreachableRestoredGuests,
  refuseNewMaintenance,
  skipHostsInMaintenance,
} from './holds.ts'
import { warnAboutUnrevokedAccess } from './left-out-hosts.ts'
import { listHostsNeededToStart } from './refusals/full-disks.ts'
import { skipReplacedGuests } from './replaced-guests.ts'
import { listGuestsToCreateEmpty } from '../hosts/open-work/destructions.ts'
import { findGuestsToBringBack } from './destruction/return-guest.ts'

/** Reads every host's facts before the lease is taken. Throws a FailureError if a host does not answer. */
export async function inspectHostsBeforeLocking(run: DeploymentRun, checks = uncollectedChecks): Promise<LabFacts> {
  const inspected = await inspectAndCheckHosts(run, 'first', checks)
  const facts = run.removedNode === undefined ? inspected : predictFactsAfterNodeRemoval(inspected, run.removedNode)
  reportHostStates(run, [...facts.values()])
  await warnAboutUnrevokedAccess(run, facts)
  return facts
}

function reportHostStates({ apply, report, target }: DeploymentRun, hosts: readonly HostFacts[]): void {
  const note = (detail: string) => report({ kind: 'waiting', detail })
  const unfinished = describeKilledRunLeftovers(hosts)
  if (!apply && unfinished.length > 0)
    note(`an earlier run left unfinished work (${unfinished.join('; ')}); --apply finishes it or rolls it back first`)
  for (const detail of hosts.flatMap(({ host }) => describePendingGuestChanges(hosts, host))) note(detail)
  for (const { host, unavailable = [] } of hosts) {
    const names = unavailable.join(', ')
    const detail = `${host} needs ${names}, which none of its package lists has; --apply updates the lists first, and stops if the sources in /etc/apt lack a package`
    if (!apply && names !== '') note(detail)
  }
  const warn = (detail: string) => report({ kind: 'warning', detail })
  const releaseWarning = describeDebianReleaseMismatches(hosts, target.hosts)
  if (releaseWarning !== null) warn(releaseWarning)
  for (const detail of hosts.flatMap((fact) => describeUbuntuMismatch(fact, target.hosts[fact.host]))) warn(detail)
  const [lease] = hosts.flatMap((fact) => fact.lease ?? [])
  if (!apply && lease !== undefined)
    note(
      `${lease.owner} is deploying (${lease.run}); --apply cannot start until that run finishes, and this plan may change`,
    )
}

/** Takes over from a killed run. Throws a FailureError if the facts under the lease show that the run must not start. */
export async function withLockedRun<T>(run: DeploymentRun, work: (run: LockedRun) => Promise<T>): Promise<T> {
  const { facts: known } = run.progress
  refuseFullDisks(known, run.target, listHostsNeededToStart(run, known))
  // These hosts get at least a new manifest, and SFTP can start while the lease is taken.
  for (const [host, fact] of known)
    if (!isHostManifestUpToDate(fact, run.target.hosts[host])) run.session.prepareUploads(host)

  const inspectHosts = () => inspectAndCheckHosts(run, 'again', uncollectedChecks)
  const inspect = async () => ({ facts: await inspectHosts() })
  const options = {
    known,
    inspect,
    full: listFullHosts(known),
    ifTimerPending: 'wait',
    fence: listRunHosts(run, (host) => !isLeftOut(run, host)),
  } as const
  return await withLease(run, options, (hosts, { facts }) => work({ ...run, ...hosts, facts, inspectHosts }))
}

function listRunHosts(run: DeploymentRun, isIncluded: (host: string) => boolean): readonly string[] {
  const { target, hostsWithManagedFiles = [], progress } = run
  const withFiles = [...hostsWithManagedFiles, ...listGuestsWithRecordedFiles(progress.facts, target)]
  return hostsToInspect(target, withFiles).filter(isIncluded)
}

/** A repeated inspection is reported only if a host is unreachable or the amount of drift has changed. */
async function inspectAndCheckHosts(run: DeploymentRun, time: 'first' | 'again', checks: Checks): Promise<LabFacts> {
  const { session, target, progress, report } = run
  const inspect = (hosts: readonly string[]) => inspectHostsConcurrently(session, target, hosts)
  // Until the lease is taken, a host may come back that an earlier attempt has left out.
  const isIncluded = (host: string) => !(time === 'first' ? isLeftOutByRequest(run, host) : isLeftOut(run, host))
  const found = await inspectLabHosts(session, target, listRunHosts(run, isIncluded), inspect, isIncluded)
  const {
    previousRoutes = {},
    deployedCommit = null,
    deployedVmids = [],
  } = (await run.confirmPreviousLab?.(found)) ?? run

  if (time === 'first') forgetReason(progress, 'stopped')
  if (time === 'again') refuseNewMaintenance(run, found)
  const all = skipReplacedGuests(run, time === 'first' ? skipHostsInMaintenance(run, found) : found, time === 'first')
  const without = listLeftOutHosts(run)
  const createEmpty = listGuestsToCreateEmpty(all.facts, run)
  const returning = findGuestsToBringBack(run, all.facts)
  refuseUnreachableRestoredGuests(run, all, returning)
  const excused = { ...all, facts: excuseRecreatedGuests({ target, createEmpty }, all.facts) }
  const isCommitUnknown = run.deployedCommit == null && !isFirstDeployment(run, all.facts)
  const previous = { previousRoutes, deployedVmids, isCommitUnknown, createEmpty, returning }
  const existing = addUncreatedGuests(excused, { target, ...previous, without, replaced: progress.replacedGuests })
  const inspection = time === 'first' ? await skipStoppedGuests(run, existing, deployedCommit) : existing
  const count = (facts: LabFacts) => dedupeFilesSharedByPmxcfs(facts, findDriftedFiles(facts)).length
  const driftCount = count(inspection.facts)
  const hasChanged = inspection.unreachable.size > 0 || driftCount !== count(progress.facts)
  progress.facts = inspection.facts
  if (time === 'first' || hasChanged)
    report({
      kind: 'inspected',
      hosts: [...inspection.facts.keys()],
      unreachable: [...inspection.unreachable.keys()],
      driftCount,
      ...(hasUnitDrift(run, inspection.facts) && { hasUnitDrift: true }),
    })
  const facts = assumeQdeviceCertificatesCopied(inspection.facts, run.replacementNode ?? run.removedNode)
  refuseUnreachableHosts(inspection, target, without, run.outerCommand)
  const expected = assumeQuorumDeviceSetUp(facts, run)
  for (const check of hostReadinessChecks) await checks.attempt(() => check(expected, target))
  // Only a deployment plans all its writes before the first one.
  if (run.outerCommand === 'replace') refuseFullDisks(facts, target, [...facts.keys()])
  return facts
}

function hasUnitDrift(run: DeploymentRun, facts: LabFacts): boolean {
  return [...facts.values()].some((fact) => findSelectedUnitBootProblems(run, fact).some(({ isDrift }) => isDrift))
}

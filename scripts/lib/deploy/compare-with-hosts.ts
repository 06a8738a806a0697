/** Compares the target with what the hosts have. */
import { listRenderedFileChanges, findFileInHostBundle, type FileChange } from '../bundle/compare.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import {
  predictFactsAfterJoin,
  planClusterMembership,
  servicesWithClusterChangeDone,
  type ClusterMembershipPlan,
} from '../proxmox/cluster/plan-membership.ts'
import { limitTargetToSelectedHosts } from '../hosts/host-selection.ts'
import {
  findExistingFilesToAdopt,
  keepEquivalentHandWrittenFiles,
  type AdoptedExistingFile,
} from '../hosts/state/adopted.ts'
import {
  checkChangesAgainstHostState,
  highestDeployedSerialNumbers,
  isFileMissing,
  isWrittenByPvecm,
  type ChangeAssessment,
} from '../hosts/state/assess.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { rebuildDeployedState } from '../hosts/state/deployed-rendering.ts'
import { refreshRemovalRules } from '../hosts/state/removals.ts'
import { fileSerialNumbersByPath } from '../hosts/state/survey.ts'
import { findCompletedManualServiceChanges } from '../engine/plan-or-refuse.ts'
import { createCommandFilter } from '../hosts/state/undeployed-commands.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

/** The state that is deployed on the hosts, and the state that this run should bring them to. */
export interface DeployedAndTargetState {
  /** The deployed state, as the hosts' manifests record it. */
  readonly deployed: LabRendering
  /** Like `deployed`, but with the running quorate release's rules for removing files. */
  readonly before: LabRendering
  /** The desired state. Hosts that --only excludes keep their deployed state. */
  readonly target: LabRendering
  readonly membershipPlan: ClusterMembershipPlan | null
}

export interface HostComparison extends DeployedAndTargetState {
  /** The hosts' facts, as predicted for the time after the joining nodes have become cluster members. */
  readonly facts: LabFacts
  /** All file changes between `before` and `target`, including files that turn out to be up to date on the host. */
  readonly allChanges: readonly FileChange[]
  readonly assessment: ChangeAssessment
  readonly adopted: readonly AdoptedExistingFile[]
  /** Services whose manual step has been done. */
  readonly completedManualServices: readonly string[]
  readonly serials: Readonly<Record<string, number>>
}

export function resolveDeployedAndTargetState(run: DeploymentRun, facts: LabFacts): DeployedAndTargetState {
  const deployed = rebuildDeployedState(run.target.lab, facts.values())
  const target = limitTargetToSelectedHosts(run, deployed, facts.keys())
  const before = refreshRemovalRules(deployed, target, run.renderers)
  return { deployed, before, target, membershipPlan: planClusterMembership(before, target, run.renderers, facts) }
}

export async function compareTargetWithHostFiles(
  run: DeploymentRun,
  inspected: LabFacts,
  scope: DeployedAndTargetState,
): Promise<HostComparison> {
  const { before, target, membershipPlan } = scope
  const facts = predictFactsAfterJoin(inspected, membershipPlan)
  const mayRemove = (host: string, path: string) =>
    facts.get(host)?.createdFiles?.includes(path) === true || isFileMissing(facts.get(host), path)
  const allChanges = listRenderedFileChanges(before, target, mayRemove).filter(({ host }) => facts.has(host))
  const serialIds = mapValues(fileSerialNumbersByPath(target), ({ id }) => id)
  const serials = highestDeployedSerialNumbers(facts, serialIds)
  const liveSerials = mapValues(serials, (number) => Math.max(1, number))
  const checked = checkChangesAgainstHostState(facts, target, allChanges, run.secrets, liveSerials, run.override)
  const found = await keepEquivalentHandWrittenFiles(run.session, facts, target, checked, run.secrets, liveSerials)
  const adopted = findExistingFilesToAdopt(facts, found)
  const mayRun = await createCommandFilter(run, facts)
  const completedManualServices = [
    ...(await findCompletedManualServiceChanges(run.session, before, target, run, mayRun)),
    ...servicesWithClusterChangeDone(before, target, run.renderers, inspected),
  ]
  // A run that was killed while it formed the cluster has already changed the cluster's file.
  const rewritten =
    membershipPlan === null ? completedManualServices : [...completedManualServices, membershipPlan.service]
  // Files that quorate stops managing and leaves in place may be edited freely, so they do not count as drift.
  // Neither does an essential file that was removed by hand before it left the lab.
  const isExempt = ({ host, path, kind, stays }: FileChange) =>
    stays === true ||
    (kind === 'removed' &&
      findFileInHostBundle(before.hosts[host], path)?.file.removal !== undefined &&
      isFileMissing(facts.get(host), path))
  const exempt = new Set(allChanges.filter(isExempt).map(({ host, path }) => `${host}:${path}`))
  const drifted = found.drifted.filter(
    ({ host, path }) =>
      !belongsToService(target.hosts[host], path, rewritten) &&
      !exempt.has(`${host}:${path}`) &&
      run.progress.heldFiles?.has(`${host}:${path}`) !== true &&
      !isWrittenByPvecm(facts, host, path),
  )
  return { ...scope, facts, allChanges, assessment: { ...found, drifted }, adopted, completedManualServices, serials }
}

/** An edit that quorate asked for as a manual step is not drift. */
function belongsToService(bundle: HostConfigBundle | undefined, path: string, services: readonly string[]): boolean {
  const parts = bundle?.parts ?? []
  return parts.some(({ service, files }) => services.includes(service) && files.some((file) => file.path === path))
}

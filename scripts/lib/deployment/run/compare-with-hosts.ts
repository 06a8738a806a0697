/** Compares the target with what the hosts have. */
import type { FileChange } from '../../bundle/file-change.ts'
import { compareRenderings } from '../../bundle/compare.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { predictFactsAfterJoin } from '../proxmox-cluster/predict-joined-facts.ts'
import {
  planClusterMembership,
  servicesWithAppliedMembership,
  type ClusterMembershipPlan,
} from '../proxmox-cluster/plan-membership.ts'
import { limitToSelectedHosts } from '../host-selection.ts'
import { findAdoptedFiles, type AdoptedFile } from '../state/adopted.ts'
import { assessChanges, liveSerials, type ChangeAssessment } from '../state/assess.ts'
import { keepEquivalentFiles } from '../state/equivalent-files.ts'
import type { HostFacts } from '../state/facts.ts'
import { deployedRendering } from '../state/deployed-rendering.ts'
import { refreshRemovalRules } from '../state/removal-rules.ts'
import { serialsByPath } from '../state/survey.ts'
import { findCompletedManualTransitions } from '../step/manual-transitions.ts'
import type { DeploymentRun } from './run.ts'

/** The two sides of a deployment. */
export interface DeploymentScope {
  /** From the hosts' manifests. */
  readonly deployed: Rendering
  /** The same with this release's rules for removing files. */
  readonly before: Rendering
  /** Hosts that --only leaves out keep what they have. */
  readonly target: Rendering
  readonly formation: ClusterMembershipPlan | null
}

export interface HostComparison extends DeploymentScope {
  /** As they will be once the joining nodes are members. */
  readonly facts: ReadonlyMap<string, HostFacts>
  /** Includes files that turn out to be up to date. */
  readonly allChanges: readonly FileChange[]
  readonly assessment: ChangeAssessment
  readonly adopted: readonly AdoptedFile[]
  /** Services whose manual step has been done. */
  readonly settled: readonly string[]
  readonly serials: Readonly<Record<string, number>>
}

export function findDeploymentScope(run: DeploymentRun, facts: ReadonlyMap<string, HostFacts>): DeploymentScope {
  const deployed = deployedRendering(run.target.lab, facts.values())
  const target = limitToSelectedHosts(run, deployed, facts.keys())
  const before = refreshRemovalRules(deployed, target, run.renderers)
  return { deployed, before, target, formation: planClusterMembership(before, target, run.renderers, facts) }
}

export async function compareWithHosts(
  run: DeploymentRun,
  inspected: ReadonlyMap<string, HostFacts>,
  scope: DeploymentScope,
): Promise<HostComparison> {
  const { before, target, formation } = scope
  const facts = predictFactsAfterJoin(inspected, formation)
  const allChanges = compareRenderings(before, target).filter(({ host }) => facts.has(host))
  const serials = readSerials(facts, target)
  const found = await assessFiles(run, { facts, target, allChanges, serials })
  const adopted = findAdoptedFiles(facts, found)
  const settled = [
    ...(await findCompletedManualTransitions(run.session, before, target, run)),
    ...servicesWithAppliedMembership(before, target, run.renderers, inspected),
  ]
  // A run that was killed while it formed the cluster has already changed the cluster's file.
  const rewritten = formation === null ? settled : [...settled, formation.service]
  // A file that quorate stops managing may have been edited.
  const staying = new Set(allChanges.flatMap(({ host, path, stays }) => (stays === true ? [`${host}:${path}`] : [])))
  const drifted = found.drifted.filter(
    ({ host, path }) => !belongsToService(target.hosts[host], path, rewritten) && !staying.has(`${host}:${path}`),
  )
  return { ...scope, facts, allChanges, assessment: { ...found, drifted }, adopted, settled, serials }
}

function readSerials(facts: ReadonlyMap<string, HostFacts>, target: Rendering): HostComparison['serials'] {
  return liveSerials(
    facts,
    Object.fromEntries(Object.entries(serialsByPath(target)).map(([path, { id }]) => [path, id])),
  )
}

function assessFiles(
  { session, secrets, override }: DeploymentRun,
  { facts, target, allChanges, serials }: Pick<HostComparison, 'facts' | 'target' | 'allChanges' | 'serials'>,
): Promise<ChangeAssessment> {
  const live = Object.fromEntries(Object.entries(serials).map(([id, number]) => [id, Math.max(1, number)]))
  const assessment = assessChanges(facts, target, allChanges, secrets, live, override)
  return keepEquivalentFiles(session, facts, target, assessment, secrets, live)
}

/** An edit that quorate asked for as a manual step is not drift. */
function belongsToService(bundle: Bundle | undefined, path: string, services: readonly string[]): boolean {
  const parts = bundle?.parts ?? []
  return parts.some(({ service, files }) => services.includes(service) && files.some((file) => file.path === path))
}

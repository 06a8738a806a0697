/** Compares the target with what the hosts have. */
import type { Change } from '../../bundle/change.ts'
import { compare } from '../../bundle/compare.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { asJoined } from '../cluster/as-joined.ts'
import { formationOf, membersAreThere, type Formation } from '../cluster/formation.ts'
import { onlyAsked } from '../only.ts'
import { adoptedOf, type Adopted } from '../state/adopted.ts'
import { assess, liveSerials, type Assessment } from '../state/assess.ts'
import { withEquivalent } from '../state/equivalent-files.ts'
import type { Facts } from '../state/facts.ts'
import { heldRendering } from '../state/held.ts'
import { markedAnew } from '../state/marked-anew.ts'
import { serialPaths } from '../state/survey.ts'
import { settledByHand } from '../step/done-by-hand.ts'
import type { Run } from './run.ts'

/** The two sides of a deployment. */
export interface DeploymentScope {
  /** From the hosts' manifests. */
  readonly deployed: Rendering
  /** The same with this release's rules for removing files. */
  readonly before: Rendering
  /** Hosts that --only leaves out keep what they have. */
  readonly target: Rendering
  readonly formation: Formation | null
}

export interface HostComparison extends DeploymentScope {
  /** As they will be once the joining nodes are members. */
  readonly facts: ReadonlyMap<string, Facts>
  /** Includes files that turn out to be up to date. */
  readonly allChanges: readonly Change[]
  readonly assessment: Assessment
  readonly adopted: readonly Adopted[]
  /** Services whose manual step has been done. */
  readonly settled: readonly string[]
  readonly serials: Readonly<Record<string, number>>
}

export function findDeploymentScope(run: Run, facts: ReadonlyMap<string, Facts>): DeploymentScope {
  const deployed = heldRendering(run.target.lab, facts.values())
  const target = onlyAsked(run, deployed, facts.keys())
  const before = markedAnew(deployed, target, run.renderers)
  return { deployed, before, target, formation: formationOf(before, target, run.renderers, facts) }
}

export async function compareWithHosts(
  run: Run,
  inspected: ReadonlyMap<string, Facts>,
  scope: DeploymentScope,
): Promise<HostComparison> {
  const { before, target, formation } = scope
  const facts = asJoined(inspected, formation)
  const allChanges = compare(before, target).filter(({ host }) => facts.has(host))
  const serials = readSerials(facts, target)
  const found = await assessFiles(run, { facts, target, allChanges, serials })
  const adopted = adoptedOf(facts, found)
  const settled = [
    ...(await settledByHand(run.session, before, target, run)),
    ...membersAreThere(before, target, run.renderers, inspected),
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

function readSerials(facts: ReadonlyMap<string, Facts>, target: Rendering): HostComparison['serials'] {
  return liveSerials(facts, Object.fromEntries(Object.entries(serialPaths(target)).map(([path, { id }]) => [path, id])))
}

function assessFiles(
  { session, secrets, override }: Run,
  { facts, target, allChanges, serials }: Pick<HostComparison, 'facts' | 'target' | 'allChanges' | 'serials'>,
): Promise<Assessment> {
  const live = Object.fromEntries(Object.entries(serials).map(([id, number]) => [id, Math.max(1, number)]))
  const assessment = assess(facts, target, allChanges, secrets, live, override)
  return withEquivalent(session, facts, target, assessment, secrets, live)
}

/** An edit that quorate asked for as a manual step is not drift. */
function belongsToService(bundle: Bundle | undefined, path: string, services: readonly string[]): boolean {
  const parts = bundle?.parts ?? []
  return parts.some(({ service, files }) => services.includes(service) && files.some((file) => file.path === path))
}

/** Lets a deployment continue without the node that is in maintenance, whether that node is on or off. */
import type { Group } from '../../../renderers/renderer.ts'
import { listRenderedAvailabilityGroups } from '../bundle/list-groups.ts'
import { createRunRefusedError } from '../failure.ts'
import { abbreviateHostList } from '../hosts/host-selection.ts'
import type { HostInspectionResults } from '../hosts/state/survey.ts'
import type { TargetVsHostsComparison } from './compare-with-hosts.ts'
import { reportDeploymentWarningsOnce } from '../engine/report-warnings.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { findMaintenance, listHostsDownForMaintenance } from '../hosts/state/find-maintenance.ts'

/** Notes in the run's progress which hosts it skips, and returns the inspection without them. */
export function skipHostsInMaintenance(run: DeploymentRun, inspection: HostInspectionResults): HostInspectionResults {
  const record = findMaintenance(inspection.facts, run.target.hosts)
  if (record === undefined) return inspection
  const { node } = record
  if (run.replacementNode !== undefined || run.outerCommand === 'replace') {
    // A replacement must see every node that is on. --without deals with one that is off.
    if (!inspection.facts.has(node)) return inspection
    throw createRunRefusedError(
      'node-in-maintenance',
      `${node} is in maintenance`,
      node,
      `run "quorate maintenance end ${node} --apply" first`,
    )
  }
  const skipped = listHostsDownForMaintenance(record, inspection.facts, run.target)
  run.progress.maintenance = { node, skipped, isDeclaredLost: run.without.includes(node) }
  reportDeploymentWarningsOnce(run, [
    `${node} is in maintenance, so this run skips ${abbreviateHostList(skipped)}; deploy again after "quorate maintenance end ${node} --apply"`,
  ])
  const omit = <Value>(map: ReadonlyMap<string, Value>) => new Map([...map].filter(([host]) => !skipped.includes(host)))
  const { facts, unreachable, reachableErrors } = inspection
  return { facts: omit(facts), unreachable: omit(unreachable), reachableErrors: omit(reachableErrors) }
}

/** Throws a FailureError (exit 5) if a maintenance has started since the first inspection, before the lease was taken. */
export function refuseNewMaintenance({ target, progress }: DeploymentRun, { facts }: HostInspectionResults): void {
  const node = findMaintenance(facts, target.hosts)?.node
  if (node === undefined || node === progress.maintenance?.node || !facts.has(node)) return
  throw createRunRefusedError('node-in-maintenance', `${node} has just gone into maintenance`, node, 'deploy again', 5)
}

/** The node would come back with settings that the others no longer accept, and could not be reached to correct them. */
export function refuseClusterChangesInMaintenance(
  { progress: { maintenance }, renderers }: Pick<DeploymentRun, 'progress' | 'renderers'>,
  { before, target, assessment, membershipPlan }: TargetVsHostsComparison,
): void {
  if (maintenance === undefined || maintenance.isDeclaredLost) return
  const { node } = maintenance
  const groups = [before, target].flatMap(listRenderedAvailabilityGroups).filter((group) => isVpnOfNode(group, node))
  const services = new Set([
    ...groups.map(({ id }) => id.split('.')[0]),
    ...renderers.filter((renderer) => renderer.cluster !== undefined).map(({ service }) => service),
  ])
  const changed = new Set([
    ...assessment.changes.map(({ service }) => service).filter((service) => services.has(service)),
    ...(membershipPlan === null ? [] : [membershipPlan.service]),
  ])
  if (changed.size === 0) return
  throw createRunRefusedError(
    'node-in-maintenance',
    `${[...changed].join(', ')} cannot be changed while ${node} is in maintenance, because ${node} might not be able to rejoin`,
    node,
    `run "quorate maintenance end ${node} --apply" first, or undo that change; if ${node} will not come back, add --without ${node}`,
  )
}

/** A VPN provides a network on top of another one. */
function isVpnOfNode({ members }: Group, node: string): boolean {
  return members.some(
    ({ host, needs, provides }) => host === node && needs.length > 0 && provides.some((id) => id.startsWith('net:')),
  )
}

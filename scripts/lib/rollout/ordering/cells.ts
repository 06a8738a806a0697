/** Groups hosts that can affect each other into cells. Steps in different cells may run in parallel. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { findConnectedComponents } from '../connected-components.ts'
import { extractHostFromMemberId } from '../safety/interruption.ts'
import { isNewAvailabilityGroup, type PlannerModel } from '../planner-model.ts'
import type { Group } from '../../../../renderers/renderer.ts'

export interface HostCells {
  /** The name of the host's cell, which is that of the cell's first host. An unconnected host is its own cell. */
  findCell(host: string): string
  /** Hosts that run a member of an existing group with a minimum. Groups that this rollout creates do not count. */
  readonly criticalHosts: ReadonlySet<string>
}

/**
 * Hosts are connected by groups that have a minimum and by their members' dependencies on other hosts. `extraLinks`
 * connects further hosts.
 */
export function computeIndependentHostCells(model: PlannerModel, extraLinks: readonly string[][] = []): HostCells {
  const providers = new Map(model.members.flatMap((member) => member.provides.map((id) => [id, member.host] as const)))
  const withMinimum = model.groups.filter((group) => group.minimum > 0)
  const memberHosts = (subset: readonly Group[]) => subset.map(({ members }) => members.map(({ host }) => host))
  const needed = model.members.map(({ host, needs }) => [
    host,
    ...needs.flat().flatMap((id) => [providers.get(id) ?? '', extractHostFromMemberId(id)]),
  ])
  const all = [...memberHosts(withMinimum), ...needed, ...extraLinks].map((hosts) =>
    hosts.filter((host) => host !== ''),
  )
  const hosts = unique(all.flat()).toSorted()
  return {
    findCell: findConnectedComponents(hosts, all),
    criticalHosts: new Set(memberHosts(withMinimum.filter(({ id }) => !isNewAvailabilityGroup(model, id))).flat()),
  }
}

/** Groups hosts that can affect each other into cells. Steps in different cells may run in parallel. */
import { compareCodeUnits } from '../../bundle/canonical.ts'
import { findConnectedComponents } from '../connected-components.ts'
import { extractHostFromId } from '../safety/interruption.ts'
import { isNewGroup, type PlannerModel } from '../planner-model.ts'

export interface HostCells {
  /** The name of the host's cell, which is that of the cell's first host. An unconnected host is its own cell. */
  findCell(host: string): string
  /** Hosts with a member in a group that has a minimum and existed before this rollout. */
  readonly criticalHosts: ReadonlySet<string>
}

/**
 * Hosts are connected by groups that have a minimum and by their members' dependencies on other hosts. `extraLinks`
 * connects further hosts.
 */
export function computeHostCells(model: PlannerModel, extraLinks: readonly (readonly string[])[] = []): HostCells {
  const providers = new Map(model.members.flatMap((member) => member.provides.map((id) => [id, member.host] as const)))
  const groups = [model.before, model.after].flatMap((side) => [...side.groups.values()])
  const withMinimum = groups.filter((group) => group.minimum > 0)
  const memberHosts = (subset: typeof groups) => subset.map(({ members }) => members.map(({ host }) => host))
  const needed = model.members.map(({ host, needs }) => [
    host,
    ...needs.flat().flatMap((id) => [providers.get(id) ?? '', extractHostFromId(id)]),
  ])
  const all = [...memberHosts(withMinimum), ...needed, ...extraLinks].map((hosts) =>
    hosts.filter((host) => host !== ''),
  )
  const hosts = [...new Set(all.flat())].toSorted(compareCodeUnits)
  return {
    findCell: findConnectedComponents(hosts, all),
    criticalHosts: new Set(memberHosts(withMinimum.filter(({ id }) => !isNewGroup(model, id))).flat()),
  }
}

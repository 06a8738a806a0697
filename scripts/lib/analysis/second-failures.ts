/** Computes what the failure of another node would cost while one node is down for maintenance. Pure. */
import type { Lab, PerHost, Renderer, Id, Group, Host } from '../../../renderers/renderer.ts'
import type { LabRendering, HostConfigBundle } from '../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { relocateMember } from './simulate-failure.ts'
import { analyzeFailureScenarios, type FailureImpact } from './analyze-failures.ts'
import { recoversAfterFailover } from './group-capacity.ts'

export interface SecondFailure {
  readonly node: string
  /** The groups that would stay below their minimum, such as "corosync" and "guest@wiki". */
  readonly outages: readonly string[]
  /** The groups that would be down until HA has restarted their guests. */
  readonly pauses: readonly string[]
  /** The nodes that would lose quorum and be reset by their watchdog. */
  readonly resets: readonly string[]
}

interface MaintenancePlacement {
  /** The guests that the maintenance itself stops. */
  readonly down: readonly string[]
  readonly guestNodes: PerHost<string>
}

/**
 * Leaves out what is down anyway. An HA guest that has yet to leave the node counts on the node that HA is expected to
 * choose.
 */
export function analyzeSecondFailures(
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
  node: string,
  { down, guestNodes }: MaintenancePlacement,
): readonly SecondFailure[] {
  const isAlone = ({ hosts }: FailureImpact) => hosts.join() === node
  const current = relocateGuests(lab, rendering, new Map(Object.entries(guestNodes)))
  const { restarts = [] } = analyzeFailureScenarios(...current, renderers, ['node']).find(isAlone) ?? {}
  const moves = restarts.flatMap(({ guest, to }) => (to === null || down.includes(guest) ? [] : [[guest, to] as const]))
  const drained = relocateGuests(...current, new Map(moves))
  const impacts = analyzeFailureScenarios(...drained, renderers, ['node', 'two-nodes'])
  const failedAlone = impacts.find(isAlone)?.groups.filter(({ margin }) => margin < 0) ?? []
  const alreadyDown = new Set([...failedAlone.map(({ group }) => group), ...down.map((name) => `guest@${name}`)])
  return impacts
    .filter(({ hosts }) => hosts.length === 2 && hosts.includes(node))
    .map(({ hosts, groups, resets }) => {
      const failed = groups.filter(({ group, margin }) => margin < 0 && !alreadyDown.has(group))
      const list = (recovers: boolean) =>
        failed.filter((each) => recoversAfterFailover(each) === recovers).map(({ group }) => group)
      return { node: hosts.find((host) => host !== node)!, outages: list(false), pauses: list(true), resets }
    })
    .toSorted((a, b) => (a.node < b.node ? -1 : 1))
}

/** Returns the lab and its rendering as if the guests belonged on `nodes`. */
function relocateGuests(lab: Lab, rendering: LabRendering, nodes: ReadonlyMap<string, string>): [Lab, LabRendering] {
  const groups = new Map<Id, Group>()
  for (const [id, group] of collectAvailabilityGroups(rendering))
    groups.set(id, { ...group, members: group.members.map((member) => relocateMember(lab, member, nodes)) })
  const relocate = ({ name, guest }: Host) => guest && { ...guest, node: nodes.get(name) ?? guest.node }
  const regroup = (bundle: HostConfigBundle) => ({ ...bundle, groups: bundle.groups.map(({ id }) => groups.get(id)!) })
  return [
    { ...lab, hosts: mapValues(lab.hosts, (host) => ({ ...host, guest: relocate(host) })) },
    { ...rendering, hosts: mapValues(rendering.hosts, regroup) },
  ]
}

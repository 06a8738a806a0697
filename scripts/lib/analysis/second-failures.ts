/** Computes what the failure of another node would cost while one node is down for maintenance. Pure. */
import type { Lab, Renderer } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { analyzeFailureScenarios } from './failure-impact.ts'
import { doesGroupRecoverAfterFailover } from './group-capacity.ts'

export interface SecondFailure {
  readonly node: string
  /** The groups that would stay below their minimum, such as "corosync" and "guest@wiki". */
  readonly outages: readonly string[]
  /** The groups that would be down until HA has restarted their guests. */
  readonly pauses: readonly string[]
  /** The nodes that would lose quorum and be reset by their watchdog. */
  readonly resets: readonly string[]
}

/**
 * Leaves out the guests in `down`, which the maintenance itself stops. A guest that migrates without HA counts as lost
 * with any other node, because the analysis does not know where it went.
 */
export function analyzeSecondFailures(
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
  node: string,
  down: readonly string[],
): readonly SecondFailure[] {
  const pairs = analyzeFailureScenarios(lab, rendering, renderers, ['node', 'two-nodes']).filter(
    ({ hosts }) => hosts.length === 2 && hosts.includes(node),
  )
  return pairs
    .map(({ hosts, groups, resets }) => {
      const failed = groups.filter(({ group, margin }) => margin < 0 && !down.some((name) => group === `guest@${name}`))
      const list = (recovers: boolean) =>
        failed.filter((each) => doesGroupRecoverAfterFailover(each) === recovers).map(({ group }) => group)
      return { node: hosts.find((host) => host !== node)!, outages: list(false), pauses: list(true), resets }
    })
    .toSorted((a, b) => (a.node < b.node ? -1 : 1))
}

/** The health check of a step, for work that is not a step. */
import type { Group } from '../../../../renderers/renderer.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { Clock } from '../../clock.ts'
import type { Session } from '../../hosts/session.ts'
import { waitUntilGroupsStayHealthy } from './soak.ts'

/**
 * Returns why the groups are unhealthy, ignoring the `lost` hosts, or why they do not stay healthy for their soak
 * time. Null if they are healthy. Calls `onFinalFailure` if more time would not help.
 */
export type GroupHealthCheck = (
  groups: readonly Group[],
  lost: readonly string[],
  onFinalFailure?: () => void,
) => Promise<string | null>

/**
 * Returns the same health check that follows a deployment step. The check uses new SSH connections, and waits to see
 * that the groups stay healthy.
 */
export function createGroupHealthCheck(session: Session, clock: Clock): GroupHealthCheck {
  return async (groups, lost, onFinalFailure) => {
    for (const host of new Set(
      groups.flatMap(({ members }) => members.map(({ host: name, endpoint }) => endpoint?.nodes[0] ?? name)),
    ))
      session.reconnect(host)
    const specs = groups.map((group) => {
      // A member that is not probed may be the active one.
      const allMembersPresent = group.members.every(({ host }) => !lost.includes(host))
      return {
        group: { ...group, agree: group.agree.filter(({ across }) => allMembersPresent || across === 'same') },
        members: group.members,
      }
    })
    const healthProblem = await waitUntilGroupsStayHealthy(
      { session, clock },
      { groups: specs, lost: new Set(lost), until: clock.now() + 300_000 * timeoutFactor(session) },
    )
    if (healthProblem?.isFinal === true) onFinalFailure?.()
    return healthProblem?.why ?? null
  }
}

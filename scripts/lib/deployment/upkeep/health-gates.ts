/** The health checks that must pass before the update of a host may continue. */
import type { Group } from '../../../../renderers/renderer.ts'
import { listGroups } from '../../bundle/list-groups.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { createHostDowntimeModel } from '../../rollout/safety/host-downtime.ts'
import type { Clock } from '../clock.ts'
import type { Session } from '../host/session.ts'
import { waitUntilUnblocked } from '../host/wait-until-clear.ts'
import { waitForHealthAndSoak } from '../step/soak.ts'
import { describeGroupsBelowMinimum } from './plan-updates.ts'
import type { UpkeepRequest } from './request.ts'
import { queryGuestNodes } from './survey-updates.ts'

/**
 * Returns a check that works as after a deployment step. It uses new SSH connections and waits for the groups' soak
 * time.
 */
export function createGroupHealthCheck(session: Session, clock: Clock): UpkeepRequest['checkGroupHealth'] {
  return async (groups, lost) => {
    for (const host of new Set(groups.flatMap(({ members }) => members.map((member) => member.host))))
      session.reconnect(host)
    const views = groups.map((group) => {
      // A member that is not probed may be the active one.
      const allMembersPresent = group.members.every(({ host }) => !lost.includes(host))
      return {
        group: { ...group, agree: group.agree.filter(({ across }) => allMembersPresent || across === 'same') },
        members: group.members,
      }
    })
    const unwell = await waitForHealthAndSoak(
      { session, clock },
      { groups: views, lost: new Set(lost), until: clock.now() + 300_000 },
    )
    return unwell?.why ?? null
  }
}

/**
 * Polls until `obstacle` returns null, and throws a FailureError after the timeout. `what` starts the message, for
 * example "pve2 has not come back".
 */
export async function waitOrAbortUpkeep(
  { clock }: UpkeepRequest,
  what: string,
  timeoutSeconds: number,
  obstacle: () => Promise<string | null>,
  code: FailureCode = 'upkeep-timeout',
): Promise<void> {
  const reason = await waitUntilUnblocked(clock, timeoutSeconds, obstacle)
  if (reason !== null) throw upkeepAbortedError(code, `${what}: ${reason}`)
}

export function upkeepAbortedError(
  code: FailureCode,
  what: string,
  next = 'fix the problem and run "quorate upkeep --apply" again',
): FailureError {
  return new FailureError({ code, what, where: 'upkeep', now: 'the run stopped at this point', next }, 4)
}

/**
 * Requires that the host's own services and all groups that depend on the host are healthy. The hosts in `absent` may
 * be down.
 */
export async function requireHostAndGroupsHealthy(
  request: UpkeepRequest,
  host: string,
  what: string,
  absent: readonly string[] = [],
): Promise<void> {
  const { target, without } = request
  const allGroups = listGroups(target)
  const touched = new Set(
    createHostDowntimeModel(allGroups, await queryGuestNodes(request), without)(host).groups.map(({ group }) => group),
  )
  const up = (target.hosts[host]?.parts ?? []).flatMap(({ probe }) => probe)
  const members = [{ id: host, host, votes: 1, needs: [], provides: [], up }]
  const hostGroup: Group = { id: host, kind: 'pool', minimum: 0, soakSeconds: 10, members, agree: [] }
  await waitOrAbortUpkeep(
    request,
    what,
    60,
    () =>
      request.checkGroupHealth([hostGroup, ...allGroups.filter(({ id }) => touched.has(id))], [...without, ...absent]),
    'group-unhealthy',
  )
}

/**
 * Requires that all groups can do without the host and its guests right now, regardless of the state of that host and
 * those guests.
 */
export async function requireHostCanGoDown(request: UpkeepRequest, host: string): Promise<void> {
  const guestNodes = await queryGuestNodes(request)
  const violations = describeGroupsBelowMinimum(
    request,
    createHostDowntimeModel(listGroups(request.target), guestNodes, request.without)(host),
  )
  if (violations.length > 0) throw upkeepAbortedError('group-below-minimum', violations.join('; '))
  const guests = Object.keys(guestNodes).filter((guest) => guestNodes[guest] === host)
  await requireHostAndGroupsHealthy(request, host, `it is not safe to take ${host} down`, [host, ...guests])
}

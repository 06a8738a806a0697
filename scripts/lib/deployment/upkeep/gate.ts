/** Whether a host's turn may go on. */
import type { Group } from '../../../../renderers/renderer.ts'
import { groupsOf } from '../../bundle/groups-of.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { hostAway } from '../../rollout/safety/host-away.ts'
import type { Clock } from '../clock.ts'
import type { Session } from '../host/session.ts'
import { untilClear } from '../host/until.ts'
import { settledOrNot } from '../step/soak.ts'
import { belowMinimum } from './plan.ts'
import type { UpkeepRequest } from './request.ts'
import { placesOf } from './survey.ts'

/** As after a step of a deployment: over new connections, and for the groups' soak. */
export function healthBy(session: Session, clock: Clock): UpkeepRequest['unhealthy'] {
  return async (groups, lost) => {
    for (const host of new Set(groups.flatMap(({ members }) => members.map((member) => member.host))))
      session.renew(host)
    const views = groups.map((group) => {
      // Who is not asked may be the one in charge.
      const isAll = group.members.every(({ host }) => !lost.includes(host))
      return {
        group: { ...group, agree: group.agree.filter(({ across }) => isAll || across === 'same') },
        members: group.members,
      }
    })
    const unwell = await settledOrNot(
      { session, clock },
      { groups: views, lost: new Set(lost), until: clock.now() + 300_000 },
    )
    return unwell?.why ?? null
  }
}

/** Throws a FailureError where something is still in the way after so many seconds. `what`: "pve2 has not come back". */
export async function demand(
  { clock }: UpkeepRequest,
  what: string,
  seconds: number,
  obstacle: () => Promise<string | null>,
  code: FailureCode = 'upkeep-timeout',
): Promise<void> {
  const why = await untilClear(clock, seconds, obstacle)
  if (why !== null) throw stopped(code, `${what}: ${why}`)
}

export function stopped(
  code: FailureCode,
  what: string,
  next = 'fix that, and run "quorate upkeep --apply" again',
): FailureError {
  return new FailureError({ code, what, where: 'upkeep', now: 'the run stopped there', next }, 4)
}

/** The host's own services and all groups that it matters to are healthy. `absent`: hosts that need not be. */
export async function demandHealthy(
  request: UpkeepRequest,
  host: string,
  what: string,
  absent: readonly string[] = [],
): Promise<void> {
  const { target, without } = request
  const all = groupsOf(target)
  const touched = new Set(hostAway(all, await placesOf(request), without)(host).groups.map(({ group }) => group))
  const up = (target.hosts[host]?.parts ?? []).flatMap(({ probe }) => probe)
  const members = [{ id: host, host, votes: 1, needs: [], provides: [], up }]
  const own: Group = { id: host, kind: 'pool', minimum: 0, soakSeconds: 10, members, agree: [] }
  await demand(
    request,
    what,
    60,
    () => request.unhealthy([own, ...all.filter(({ id }) => touched.has(id))], [...without, ...absent]),
    'group-unhealthy',
  )
}

/** All can do without the host and its guests right now, whatever state these are in. */
export async function demandSpare(request: UpkeepRequest, host: string): Promise<void> {
  const places = await placesOf(request)
  const below = belowMinimum(request, hostAway(groupsOf(request.target), places, request.without)(host))
  if (below.length > 0) throw stopped('group-below-minimum', below.join('; '))
  const guests = Object.keys(places).filter((guest) => places[guest] === host)
  await demandHealthy(request, host, `the others cannot do without ${host}`, [host, ...guests])
}

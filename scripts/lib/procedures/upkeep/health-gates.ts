/** The health checks that must pass before the update of a host may continue. */
import type { Group } from '../../../../renderers/renderer.ts'
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { createHostDowntimeModel } from '../../rollout/safety/host-downtime.ts'
import { queryUpdateStatus, type UpdateStatus } from './host-status.ts'
import { describeUnacceptedGroupOutages } from './plan-updates.ts'
import type { HostDowntimeRequest } from './request.ts'
import { hostRunsProxmox, locateLabGuests } from './survey-updates.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { listGuestsDownWithHost } from './affected-guests.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { runOrFail } from '../../hosts/command-runner.ts'

/** Rented servers test their memory and controllers before they boot. */
export const bootTimeoutSeconds = 900

export function adviseToRunAgain({ command = 'upkeep' }: Pick<HostDowntimeRequest, 'command'> = {}): string {
  return `fix the problem and run "quorate ${command} --apply" again`
}

/**
 * Polls until `obstacle` returns null, and throws a FailureError after the timeout. `what` starts the message, for
 * example "pve2 has not come back".
 */
export async function waitOrAbort(
  request: HostDowntimeRequest,
  what: string,
  timeoutSeconds: number,
  obstacle: (onFinalFailure: () => void) => Promise<string | null>,
  code: FailureCode = 'upkeep-timeout',
): Promise<void> {
  let advice = ''
  const poll = () => {
    advice = `; ${ifOnlyTooSlow}`
    return obstacle(() => (advice = ''))
  }
  const reason = await waitUntilClear(request, { problem: what }, timeoutSeconds, poll)
  if (reason !== null) throw upkeepError(code, `${what}: ${reason}`, `${adviseToRunAgain(request)}${advice}`)
}

export function upkeepError(code: FailureCode, what: string, next = adviseToRunAgain()): FailureError {
  return failed(code, 'upkeep', { what, now: 'the run stopped at this point', next })
}

/** Some pools cannot be repaired soon, or only with an update, so --accept-outage HOST skips them. */
export function listReasonsToWait(
  { acceptOutage, command }: HostDowntimeRequest,
  host: string,
  { busy, poolProblems }: UpdateStatus,
): readonly string[] {
  if (poolProblems.length === 0 || acceptOutage.includes(host)) return busy
  // "maintenance end" names the option itself, because there it skips more than the pools.
  const option = command === undefined ? [`to continue anyway, add --accept-outage ${host}`] : []
  return [...busy, ...poolProblems, ...option]
}

/** Waits until the host has booted, its pools are healthy and /etc/pve is writable. */
export async function waitUntilHostIsReady(request: HostDowntimeRequest, host: string, what: string): Promise<void> {
  const writeTestCommand = [
    'sh',
    '-c',
    'cd "${QUORATE_ROOT-}/etc/pve" && test -e .version && mkdir -p quorate-upkeep && rmdir quorate-upkeep',
  ]
  await waitOrAbort(request, what, bootTimeoutSeconds, async () => {
    if (hostRunsProxmox(request, host)) await runOrFail(request.commands, host, writeTestCommand, 'writing to /etc/pve')
    return listReasonsToWait(request, host, await queryUpdateStatus(request, host)).join('; ') || null
  })
}

/**
 * Requires that the host's own services and all groups that depend on the host are healthy. The hosts in `absent` may
 * be down.
 */
export async function requireHostAndGroupsHealthy(
  request: HostDowntimeRequest,
  host: string,
  what: string,
  absent: readonly string[] = [],
): Promise<void> {
  const { target, without } = request
  const allGroups = listRenderedAvailabilityGroups(target)
  const touched = new Set(
    createHostDowntimeModel(allGroups, await locateLabGuests(request), without)(host).groups.map(({ group }) => group),
  )
  const up = (target.hosts[host]?.parts ?? []).flatMap(({ probe }) => probe)
  const members = [{ id: host, host, votes: 1, needs: [], provides: [], up }]
  const hostGroup: Group = { id: host, kind: 'pool', minimum: 0, soakSeconds: 10, members, agree: [] }
  await waitOrAbort(
    request,
    what,
    60,
    (onFinalFailure) =>
      request.checkGroupHealth(
        [hostGroup, ...allGroups.filter(({ id }) => touched.has(id))],
        [...without, ...absent],
        onFinalFailure,
      ),
    'group-unhealthy',
  )
}

/**
 * Requires that all availability groups would keep working right now without the host and the guests that go down with
 * it, whether or not those are healthy.
 */
export async function requireHostCanGoDown(request: HostDowntimeRequest, host: string): Promise<void> {
  const guestNodes = await locateLabGuests(request)
  const violations = describeUnacceptedGroupOutages(
    request,
    createHostDowntimeModel(listRenderedAvailabilityGroups(request.target), guestNodes, request.without)(host),
  )
  if (violations.length > 0) throw upkeepError('group-below-minimum', violations.join('; '), adviseToRunAgain(request))
  const guests = listGuestsDownWithHost(request.target, guestNodes, host)
  await requireHostAndGroupsHealthy(request, host, `it is not safe to take ${host} down`, [host, ...guests])
}

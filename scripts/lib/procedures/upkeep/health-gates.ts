/** What a host's downtime affects, and the health checks that must pass before its update may continue. */
import type { Group, PerHost, Probe } from '../../../../renderers/renderer.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import { asFailure, failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { quoteShellWord } from '../../../../renderers/shared/quote-shell-word.ts'
import { createHostDowntimeModel, type HostDowntimeImpact } from '../../rollout/safety/host-downtime.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import {
  excuseFailingServices,
  isContainerProbe,
  listFailingServices,
  type FailingServices,
} from '../../hosts/container-problems.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import { findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import { isGroupOutageAccepted } from '../../rollout/groups.ts'
import { queryUpdateStatus, type UpdateStatus } from './host-status.ts'
import { hostRunsProxmox, listAvailableNodes, type DowntimeRequest } from './request.ts'

/** Rented servers test their memory and controllers before they boot. */
export const bootTimeoutSeconds = 900

/**
 * Requires that all availability groups would keep working right now without the host and the guests that go down with
 * it, whether or not those are healthy.
 */
export async function requireHostCanGoDown(request: DowntimeRequest, host: string): Promise<void> {
  const guestNodes = await locateLabGuests(request)
  const groups = listRenderedGroups(request.target)
  const impact = createHostDowntimeModel(groups, guestNodes, request.without)(host)
  const violations = describeUnacceptedGroupOutages(request, impact)
  if (violations.length > 0) throw upkeepError('group-below-minimum', violations.join('; '), adviseToRunAgain(request))
  const guests = listGuestsDownWithHost(request.target, guestNodes, host)
  await requireHostAndGroupsHealthy(request, host, `it is not safe to take ${host} down`, [host, ...guests])
}

/** Returns the node of each guest as the cluster reports it, falling back to the node in the lab. */
export async function locateLabGuests(request: DowntimeRequest): Promise<PerHost<string>> {
  const [queriedNode] = listAvailableNodes(request)
  const listed = queriedNode === undefined ? [] : await listClusterGuests(request.commands, queriedNode)
  const live = new Map(listed.map(({ vmid, node }) => [vmid, node]))
  const nodes: Record<string, string> = {}
  for (const { name, guest } of Object.values(request.lab.hosts))
    if (guest !== null) nodes[name] = live.get(guest.vmid) ?? guest.node
  return nodes
}

/** The lab's guests on the host, and those that use a storage which the host or one of its guests serves. */
export function listGuestsDownWithHost(target: LabRendering, guestNodes: PerHost<string>, host: string): string[] {
  const guestsOnHost = Object.keys(guestNodes).filter((guest) => guestNodes[guest] === host)
  const users = listStorageUsers(target).filter(({ node }) => node === host)
  const outsideLab = users.map(({ name }) => name).filter((name) => !Object.hasOwn(target.hosts, name))
  const dependants = findStorageDependants(target, [host, ...guestsOnHost, ...outsideLab])
  return unique([...guestsOnHost, ...dependants.map(({ name }) => name)])
}

export function describeUnacceptedGroupOutages(
  { acceptOutage }: Pick<DowntimeRequest, 'acceptOutage'>,
  { groups }: HostDowntimeImpact,
): readonly string[] {
  const outages: string[] = []
  for (const { group, during, needs, external } of groups)
    if (during < needs && !isGroupOutageAccepted(acceptOutage, group, external))
      outages.push(
        `${group} would drop to ${during}, below its minimum of ${needs}; use --accept-outage ${group} to allow this`,
      )
  return outages
}

/**
 * Requires that the host's own services and all groups that depend on the host are healthy. The hosts in `absent` may
 * be down. Of the containers, only those count that worked when `containers` was recorded.
 */
export async function requireHostAndGroupsHealthy(
  request: DowntimeRequest,
  host: string,
  what: string,
  absent: readonly string[] = [],
  containers: FailingServices = {},
): Promise<void> {
  const { target, without } = request
  const allGroups = listRenderedGroups(target)
  const impact = createHostDowntimeModel(allGroups, await locateLabGuests(request), without)(host)
  const touched = new Set(impact.groups.map(({ group }) => group))
  const up = excuseFailingServices(listHostProbes(target, host), containers)
  const members = [{ id: host, host, votes: 1, needs: [], provides: [], up }]
  const hostGroup: Group = { id: host, kind: 'pool', minimum: 0, soakSeconds: 10, members, agree: [] }
  const groups = [hostGroup, ...allGroups.filter(({ id }) => touched.has(id))]
  const check = (onFinalFailure: () => void) =>
    request.checkGroupHealth(groups, [...without, ...absent], onFinalFailure)
  await waitOrAbort(request, what, 60, check, 'group-unhealthy')
}

function listHostProbes({ hosts }: LabRendering, host: string): readonly Probe[] {
  return (hosts[host]?.parts ?? []).flatMap(({ probe }) => probe)
}

/** Undefined if the host has no applications. */
export async function queryFailingServices(
  request: DowntimeRequest,
  host: string,
): Promise<FailingServices | undefined> {
  const probes = listHostProbes(request.target, host).filter(isContainerProbe)
  if (probes.length === 0) return undefined

  const results: CommandResult[] = []
  for (const { run } of probes) results.push(await request.commands.query(host, run))
  const failing = listFailingServices(probes, results)
  const names = Object.entries(failing).flatMap(([name, services]) => services.map((each) => `${each} of ${name}`))
  if (names.length > 0)
    request.reportProgress(host, `not healthy before the update, and so not checked: ${names.join(', ')}`)
  return failing
}

/** `known` had failed before. Only a person can tell whether a failure is harmless, as that of zfs-import@POOL often is. */
export async function requireNoNewFailedUnits(
  request: DowntimeRequest,
  host: string,
  what: string,
  known: readonly string[],
): Promise<void> {
  await waitOrAbort(request, what, 30, async (_onFinalFailure, setAdvice) => {
    const units = (await queryUpdateStatus(request, host)).failed.filter((unit) => !known.includes(unit))
    if (units.length === 0) return null

    const names = units.map(quoteShellWord).join(' ')
    const accept = `accept a harmless failure with "systemctl reset-failed ${names}"`
    setAdvice(
      `see "systemctl status ${names}" on ${host}; fix the problem, or ${accept}; then run "quorate upkeep --apply" again`,
    )
    return `${units.join(', ')} failed`
  })
}

/** Waits until the host has booted, its pools are healthy and /etc/pve is writable. */
export async function waitUntilHostIsReady(request: DowntimeRequest, host: string, what: string): Promise<void> {
  const writeTest =
    'cd "${QUORATE_ROOT-}/etc/pve" && test -e .version && mkdir -p quorate-upkeep && rmdir quorate-upkeep'
  await waitOrAbort(request, what, bootTimeoutSeconds, async () => {
    if (hostRunsProxmox(request, host))
      await runOrFail(request.commands, host, ['sh', '-c', writeTest], 'writing to /etc/pve')
    return listReasonsToWait(request, await queryUpdateStatus(request, host)).join('; ') || null
  })
}

/** Some pools cannot be repaired soon, or only with an update, so --accept-outage HOST skips them. */
export function listReasonsToWait({ acceptOutage, command }: DowntimeRequest, status: UpdateStatus): readonly string[] {
  const { host, busy, poolProblems } = status
  if (poolProblems.length === 0 || acceptOutage.includes(host)) return busy
  // "maintenance end" names the option itself, because there it skips more than the pools.
  const option = command === undefined ? [`to continue anyway, add --accept-outage ${host}`] : []
  return [...busy, ...poolProblems, ...option]
}

/**
 * Polls until `obstacle` returns null, and throws a FailureError after the timeout. `what` starts the message, for
 * example "pve2 has not come back".
 */
export async function waitOrAbort(
  request: DowntimeRequest,
  what: string,
  timeoutSeconds: number,
  obstacle: (onFinalFailure: () => void, setAdvice: (next: string) => void) => Promise<string | null>,
  code: FailureCode = 'upkeep-timeout',
): Promise<void> {
  let advice = adviseToRunAgain(request)
  const poll = () => {
    advice = `${adviseToRunAgain(request)}; ${ifOnlyTooSlow}`
    return obstacle(
      () => (advice = adviseToRunAgain(request)),
      (next) => (advice = next),
    ).catch((error: unknown) => {
      if (asFailure(error).traits.isDenied === true) advice = adviseToRunAgain(request)
      throw error
    })
  }
  const reason = await waitUntilClear(request, { problem: what }, timeoutSeconds, poll)
  if (reason !== null) throw upkeepError(code, `${what}: ${reason}`, advice)
}

export function upkeepError(code: FailureCode, what: string, next = adviseToRunAgain()): FailureError {
  return failed(code, 'upkeep', { what, now: 'the run stopped at this point', next })
}

export function adviseToRunAgain({ command = 'upkeep' }: Pick<DowntimeRequest, 'command'> = {}): string {
  return `fix the problem and run "quorate ${command} --apply" again`
}

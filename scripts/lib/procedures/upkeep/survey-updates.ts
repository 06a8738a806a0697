/** Collects the pending updates of every host for one rolling update. */
import pLimit from 'p-limit'
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import type { Failure } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import { runUpkeepAction, queryAptUpdates, AptSourceError, saveProgress, type UpdateStatus } from './host-status.ts'
import { checkNicNames } from './nic-names.ts'
import { updatesMayRenameNics, noAptUpdates, type AptUpdates } from './pending-updates.ts'
import type { HostDowntimeRequest, RollingUpdateRequest } from './request.ts'
import { queryStatusWithUnitObstacles } from './unit-obstacles.ts'
import { queryOrFail } from '../../hosts/command-runner.ts'

export interface UpdateSurvey extends UpdateStatus, AptUpdates {
  readonly host: string
  /** By name, the installed versions of programs that are not installed from a package. */
  readonly versions: Readonly<Record<string, string>>
  /** Warnings about NICs that may be renamed. */
  readonly warnings: readonly string[]
  /** Set if the host cannot read one of its package sources. */
  readonly sourceError?: Failure
}

/** Limited because downloads share the network link with corosync. */
const maxConcurrentHosts = 4

/**
 * If a rolling update is already under way, it continues with the packages that the remaining hosts have downloaded.
 * Otherwise a new one starts, and with `apply` all hosts download their packages.
 */
export async function surveyUpdates(
  request: RollingUpdateRequest,
  hosts: readonly string[],
): Promise<readonly UpdateSurvey[]> {
  const limit = pLimit(maxConcurrentHosts)
  const statuses = await mapConcurrently(hosts, (host) =>
    limit(async () => ({ host, ...(await queryStatusWithUnitObstacles(request, host)) })),
  )
  const startTimes = new Set(
    statuses.map(({ progress }) => (progress.turn === undefined ? progress.round : progress.kept)),
  )
  const waiting = request.fresh
    ? []
    : statuses.filter(({ progress }) => progress.kept !== undefined && startTimes.has(progress.kept))
  const startedAt = request.clock.now()
  const loadPending = async (status: (typeof statuses)[number]): Promise<AptUpdates & Partial<UpdateSurvey>> => {
    const { host, progress } = status
    if (waiting.includes(status)) return await queryAptUpdates(request, host, 'kept')
    if (waiting.length > 0) return { ...noAptUpdates, ...(progress.held === undefined ? {} : { held: progress.held }) }
    if (!request.apply) return await queryAptUpdates(request, host, 'now')
    // Forget the previous download first, so that a partial new download is not mistaken for the complete old one.
    if (progress.kept !== undefined) await saveProgress(request, host, { ...progress, kept: undefined })
    await runUpkeepAction(request, host, 'fetch')
    const pending = await queryAptUpdates(request, host, 'kept')
    const isCurrent = pending.packages.length === 0
    if (isCurrent) await runUpkeepAction(request, host, 'forget')
    return {
      ...pending,
      progress: await saveProgress(request, host, {
        ...progress,
        held: pending.held?.slice(0, 50),
        kept: isCurrent ? undefined : startedAt,
        ...(isCurrent && !lacksImportantUpdates(status, pending.held) ? { current: startedAt } : {}),
      }),
    }
  }
  const surveyOne = async (status: (typeof statuses)[number]): Promise<UpdateSurvey> => {
    const pending = await loadPending(status).catch((error: unknown) => {
      if (error instanceof AptSourceError) return { ...noAptUpdates, sourceError: error.failure }
      throw error
    })
    const warnings =
      updatesMayRenameNics(pending) || status.newKernel !== null ? await checkNicNames(request, status.host) : []
    return { ...status, ...pending, warnings, versions: await queryProgramVersions(request, status.host) }
  }
  return await mapConcurrently(statuses, (status) => limit(surveyOne, status))
}

/** Whether a host still lacks important updates when apt has nothing more to install. */
export function lacksImportantUpdates({ caveats }: UpdateStatus, held: AptUpdates['held'] = []): boolean {
  return caveats.length > 0 || held.some(({ security }) => security)
}

export async function queryProgramVersions(
  { commands, programs }: RollingUpdateRequest,
  host: string,
): Promise<UpdateSurvey['versions']> {
  const hostPrograms = programs.filter(({ hosts }) => hosts.includes(host))
  const versions = await mapConcurrently(
    hostPrograms,
    async ({ name, ask }) =>
      [name, (await queryOrFail(commands, host, ask, `querying the version of ${name}`)).trim()] as const,
  )
  return Object.fromEntries(versions)
}

export function hostRunsProxmox({ lab }: HostDowntimeRequest, host: string): boolean {
  return runsProxmox(lab.hosts[host])
}

/** Returns the node of each guest as the cluster reports it, falling back to the node in the lab. */
export async function locateLabGuests(request: HostDowntimeRequest): Promise<PerHost<string>> {
  const { lab, commands, without } = request
  const queriedNode = Object.keys(lab.hosts).find((host) => hostRunsProxmox(request, host) && !without.includes(host))
  const live = new Map(
    (queriedNode === undefined ? [] : await listClusterGuests(commands, queriedNode)).map(({ vmid, node }) => [
      vmid,
      node,
    ]),
  )
  return Object.fromEntries(
    Object.values(lab.hosts).flatMap(({ name, guest }) =>
      guest === null ? [] : [[name, live.get(guest.vmid) ?? guest.node]],
    ),
  )
}

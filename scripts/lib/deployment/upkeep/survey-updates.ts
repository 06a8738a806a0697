/** Collects the pending updates of every host for one round of updates. */
import pLimit from 'p-limit'
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import type { Failure } from '../../failure.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { listClusterGuests } from '../proxmox-cluster/pvesh-api.ts'
import { requireCommandSuccess } from '../host/command-runner.ts'
import {
  queryUpkeepStatus,
  runUpkeepAction,
  queryPendingUpdates,
  AptSourceError,
  writeUpkeepNote,
  type HostUpkeepStatus,
} from './host-status.ts'
import { checkNicNames } from './nic-names.ts'
import { mayRenameNics, noPendingUpdates, type PendingUpdates } from './pending-updates.ts'
import type { UpkeepRequest } from './request.ts'

export interface HostUpdateSurvey extends HostUpkeepStatus, PendingUpdates {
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
 * If some host has started a round, that round continues with the packages that the other hosts have already
 * downloaded. Otherwise a new round starts, and with `apply` all hosts download their packages.
 */
export async function surveyPendingUpdates(
  request: UpkeepRequest,
  hosts: readonly string[],
): Promise<readonly HostUpdateSurvey[]> {
  const limit = pLimit(maxConcurrentHosts)
  const statuses = await mapConcurrently(hosts, (host) =>
    limit(async () => ({ host, ...(await queryUpkeepStatus(request, host)) })),
  )
  const startedRounds = new Set(statuses.map(({ note }) => (note.turn === undefined ? note.round : note.kept)))
  const waiting = request.fresh
    ? []
    : statuses.filter(({ note }) => note.kept !== undefined && startedRounds.has(note.kept))
  const round = request.clock.now()
  const loadPending = async (
    status: (typeof statuses)[number],
  ): Promise<PendingUpdates & Partial<HostUpdateSurvey>> => {
    const { host, note } = status
    if (waiting.includes(status)) return await queryPendingUpdates(request, host, 'kept')
    if (waiting.length > 0) return { ...noPendingUpdates, ...(note.held === undefined ? {} : { held: note.held }) }
    if (!request.apply) return await queryPendingUpdates(request, host, 'now')
    // Clear the old round first, so that a partial download of the new round is not mistaken for it.
    if (note.kept !== undefined) await writeUpkeepNote(request, host, { ...note, kept: undefined })
    await runUpkeepAction(request, host, 'fetch')
    const pending = await queryPendingUpdates(request, host, 'kept')
    const isCurrent = pending.packages.length === 0
    if (isCurrent) await runUpkeepAction(request, host, 'forget')
    return {
      ...pending,
      note: await writeUpkeepNote(request, host, {
        ...note,
        held: pending.held?.slice(0, 50),
        kept: isCurrent ? undefined : round,
        ...(isCurrent && !lacksImportantUpdates(status, pending.held) ? { current: round } : {}),
      }),
    }
  }
  const surveyOne = async (status: (typeof statuses)[number]): Promise<HostUpdateSurvey> => {
    const pending = await loadPending(status).catch((error: unknown) => {
      if (error instanceof AptSourceError) return { ...noPendingUpdates, sourceError: error.failure }
      throw error
    })
    const warnings =
      mayRenameNics(pending) || status.newKernel !== null ? await checkNicNames(request, status.host) : []
    return { ...status, ...pending, warnings, versions: await queryProgramVersions(request, status.host) }
  }
  return await mapConcurrently(statuses, (status) => limit(surveyOne, status))
}

/** Whether a host still lacks important updates when apt has nothing more to install. */
export function lacksImportantUpdates({ caveats }: HostUpkeepStatus, held: PendingUpdates['held'] = []): boolean {
  return caveats.length > 0 || held.some(({ security }) => security)
}

export async function queryProgramVersions(
  { commands, programs }: UpkeepRequest,
  host: string,
): Promise<HostUpdateSurvey['versions']> {
  const hostPrograms = programs.filter(({ hosts }) => hosts.includes(host))
  const versions = await mapConcurrently(
    hostPrograms,
    async ({ name, ask }) =>
      [
        name,
        requireCommandSuccess(host, `querying the version of ${name}`, await commands.query(host, ask)).trim(),
      ] as const,
  )
  return Object.fromEntries(versions)
}

export function hostRunsProxmox({ lab }: UpkeepRequest, host: string): boolean {
  return runsProxmox(lab.hosts[host])
}

/** Returns the node of each guest as the cluster reports it, falling back to the node in the lab. */
export async function queryGuestNodes(request: UpkeepRequest): Promise<PerHost<string>> {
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

/** Collects the pending updates of every host for one rolling update. */
import pLimit from 'p-limit'
import type { Failure } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { queryOrFail } from '../../hosts/command-runner.ts'
import { omitUndefined } from '../../../../renderers/shared/collections.ts'
import {
  runUpkeepAction,
  queryAptUpdates,
  AptSourceError,
  saveProgress,
  queryStatusWithUnitObstacles,
  type UpdateStatus,
} from './host-status.ts'
import { checkNicNames } from './nic-names.ts'
import { updatesMayRenameNics, noAptUpdates, type AptUpdates } from './pending-updates.ts'
import type { UpkeepRequest } from './request.ts'

export interface UpdateSurvey extends UpdateStatus, AptUpdates {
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
  request: UpkeepRequest,
  hosts: readonly string[],
): Promise<readonly UpdateSurvey[]> {
  const limit = pLimit(maxConcurrentHosts)
  const statuses = await mapConcurrently(hosts, (host) => limit(queryStatusWithUnitObstacles, request, host))
  const rounds = new Set(statuses.map(({ progress }) => (progress.turn === undefined ? progress.round : progress.kept)))
  const waiting = statuses.filter(({ progress: { kept } }) => !request.fresh && kept !== undefined && rounds.has(kept))
  const startedAt = request.clock.now()
  const loadPending = async (status: UpdateStatus): Promise<AptUpdates> => {
    if (waiting.includes(status)) return await queryAptUpdates(request, status.host, 'kept')
    if (waiting.length > 0) return { ...noAptUpdates, ...omitUndefined({ held: status.progress.held }) }
    if (!request.apply) return await queryAptUpdates(request, status.host, 'now')
    return await downloadUpdates(request, status, startedAt)
  }
  const surveyOne = async (status: UpdateStatus): Promise<UpdateSurvey> => {
    const pending = await loadPending(status).catch((error: unknown) => {
      if (error instanceof AptSourceError) return { ...noAptUpdates, sourceError: error.failure }
      throw error
    })
    const mayRenameNics = updatesMayRenameNics(pending) || status.newKernel !== null
    const warnings = mayRenameNics ? await checkNicNames(request, status.host) : []
    return { ...status, ...pending, warnings, versions: await queryProgramVersions(request, status.host) }
  }
  return await mapConcurrently(statuses, (status) => limit(surveyOne, status))
}

type Download = AptUpdates & Pick<UpdateStatus, 'progress'>

async function downloadUpdates(request: UpkeepRequest, status: UpdateStatus, startedAt: number): Promise<Download> {
  const { host, progress: earlier } = status
  // Forget the previous download first, so that a partial new download is not mistaken for the complete old one.
  if (earlier.kept !== undefined) await saveProgress(request, host, { ...earlier, kept: undefined })
  await runUpkeepAction(request, host, 'fetch')
  const pending = await queryAptUpdates(request, host, 'kept')
  const isCurrent = pending.packages.length === 0
  if (isCurrent) await runUpkeepAction(request, host, 'forget')
  const progress = { ...earlier, held: pending.held?.slice(0, 50), kept: isCurrent ? undefined : startedAt }
  if (isCurrent && !lacksImportantUpdates(status, pending.held)) progress.current = startedAt
  await saveProgress(request, host, progress)
  return { ...pending, progress }
}

/** Whether a host still lacks important updates when apt has nothing more to install. */
export function lacksImportantUpdates({ caveats }: UpdateStatus, held: AptUpdates['held'] = []): boolean {
  return caveats.length > 0 || held.some(({ security }) => security)
}

export async function queryProgramVersions(request: UpkeepRequest, host: string): Promise<UpdateSurvey['versions']> {
  const programs = request.programs.filter(({ hosts }) => hosts.includes(host))
  const versions = await mapConcurrently(programs, async ({ name, ask }) => {
    const output = await queryOrFail(request.commands, host, ask, `querying the version of ${name}`)
    return [name, output.trim()] as const
  })
  return Object.fromEntries(versions)
}

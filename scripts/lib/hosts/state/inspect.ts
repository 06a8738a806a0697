/** Inspects one host. Each function makes one call, and throws a FailureError if the host does not answer. */
import {
  queryFileStatus,
  queryHaStatus,
  queryHostStatus,
  type FileStatusReply,
  type HostStatusQuery,
  type HostStatusReply,
} from '../client/inspection.ts'
import { parseGuestFilesHeader } from '../client/proxmox-guests.ts'
import { createMalformedHostReplyError } from '../call-errors.ts'
import type { Session } from '../session.ts'
import { parseMaintenanceRecord, toGuestRecovery, parseRecordedGuests } from '../open-work/records.ts'
import { timeoutAdvice } from '../../ssh/too-slow.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { DeployedCommitRecord, HostFacts, HostConfigGeneration, InspectedPathState } from './facts.ts'
import { toGuestCreationStatus } from './guest-facts.ts'
import { parseHostKeyPairRecords } from './key-pairs.ts'
import { toPveNodeClusterFacts } from './pve-facts.ts'
import { parseHostManifest, parseHostStateJsonFile } from './state-files.ts'
import { parseHealthCheck } from './health-findings.ts'
import { describeHostProblems } from './host-problems.ts'

export interface HostInspectionQuery extends HostStatusQuery {
  /** The host's own VMID. A manifest with that VMID belongs to it, even under another name. */
  readonly vmid?: number
}

export const emptyHostInspectionQuery: HostInspectionQuery = {}

export type InspectedHostFiles = Pick<HostFacts, 'paths' | 'managed' | 'texts'>

/** Returns the state of the files in `paths`, and the content of those in `texts`. */
export async function inspectFilesOnHost(
  host: string,
  session: Session,
  paths: readonly string[],
  texts: readonly string[] = [],
): Promise<InspectedHostFiles> {
  return toFileFacts(host, await queryFileStatus(session, host, { paths, texts }))
}

export async function inspectHaState(
  host: string,
  session: Session,
): Promise<Pick<HostFacts, 'host' | 'ha' | 'canDisarm'> & { readonly why?: string }> {
  const { ha, disarms, 'ha-timeout': timeout } = await queryHaStatus(session, host)
  const why = timeout === undefined ? {} : { why: `too slow: ${timeout.message}; ${timeoutAdvice}` }
  return { host, ha: ha.state, canDisarm: disarms !== undefined, ...why }
}

export async function inspectHost(
  host: string,
  session: Session,
  query = emptyHostInspectionQuery,
): Promise<HostFacts> {
  const status = await queryHostStatus(session, host, query)
  const { manifest, deployed, pve } = status
  return {
    host,
    root: status.root.path,
    clock: status.clock,
    fence: status.fence.number,
    lease: status.lease ?? null,
    manifest: manifest === undefined ? null : parseHostManifest(host, manifest.json, query.vmid),
    deployed:
      deployed === undefined
        ? null
        : (parseHostStateJsonFile(host, 'deployed', deployed.json) as DeployedCommitRecord | null),
    generations: toGenerations(status),
    freeKib: status.free.kib,
    debian: status.debian?.version ?? '',
    hasPendingNetworkChange: status['interfaces-new'] !== undefined,
    ha: status.ha.state,
    canDisarm: status.disarms !== undefined,
    pve: pve === undefined ? null : toPveNodeClusterFacts(pve),
    troubles: describeHostProblems(status),
    ...(status.health !== undefined && { healthCheck: parseHealthCheck(status.health) }),
    isBusy: status['task-running'] !== undefined,
    pendingGuestChanges: status.waits,
    ...toFileFacts(host, status),
    missing: status.missing.map(({ path }) => path),
    serials: Object.fromEntries(status.serial.map(({ path, number }) => [path, number])),
    keys: parseHostKeyPairRecords(host, status.key),
    ...toOptionalFacts(status),
    ...(status.maintenance !== undefined && { maintenance: parseMaintenanceRecord(host, status.maintenance.json) }),
  }
}

function toOptionalFacts(status: HostStatusReply): Partial<HostFacts> {
  const { failed, rearm, unavailable, held, guest, 'other-repository': repositoryFiles } = status
  const { 'upkeep-open': note, 'stopped-guests': stopped } = status
  const upkeepNoout = status['upkeep-noout']?.osds.match(/osd\.\S*/g)
  const recordedGuests = {
    ...(note !== undefined && { update: parseRecordedGuests('update', note.json) }),
    ...(stopped !== undefined && { 'stopped-guests': parseRecordedGuests('stopped-guests', stopped.json) }),
  }
  return {
    ...((note ?? stopped) !== undefined && { recordedGuests }),
    ...(failed !== undefined && { failedRunRecord: failed.json }),
    ...(status.created.length > 0 && { createdFiles: status.created.map(({ path }) => path) }),
    ...(rearm !== undefined && { rearm }),
    ...(status['no-systemd'] !== undefined && { withoutSystemd: true }),
    ...(status['pve-firewall'] !== undefined && { hasPveFirewall: true }),
    ...(status['major-version'] !== undefined && { pveVersion: status['major-version'].number }),
    ...(status['ha-groups'] !== undefined && { hasHaGroups: true }),
    ...(status['newer-repository'] !== undefined && { hasNewerRepository: true }),
    ...(status.ceph !== undefined && {
      ceph: {
        daemons: status['ceph-daemon'].map(({ name }) => name),
        subnets: status.ceph.networks.match(/[\da-f.:]+\/\d+/gi) ?? [],
      },
    }),
    ...(status['next-boot'].length > 0 && { nextBoot: status['next-boot'].map(({ subject }) => subject).toSorted() }),
    ...(note !== undefined && { isUpkeepOpen: true }),
    ...(upkeepNoout != null && { upkeepNoout }),
    ...(status['shutting-down'] !== undefined && { isShuttingDown: true }),
    ...(status['half-installed'] !== undefined && { halfInstalled: true }),
    ...(status['install-failed'] !== undefined && { hasFailedInstallation: true }),
    ...(repositoryFiles.length > 0 && { repositoryFiles: repositoryFiles.map(({ path }) => path) }),
    ...(unavailable.length > 0 && { unavailable: unavailable.map(({ name }) => name) }),
    ...(held.length > 0 && { heldBack: unique(held.map(({ unit }) => unit)) }),
    ...(status.unit.some(({ state }) => state !== 'starts') && {
      units: {
        states: Object.fromEntries(status.unit.map(({ name, state }) => [name, state])),
        parents: status['unit-parent'],
      },
    }),
    ...(guest.length > 0 && { guests: guest.map(toGuestCreationStatus) }),
    ...(stopped !== undefined && { hasStoppedGuests: true }),
    ...(status['guest-files'].length > 0 && { guestFiles: status['guest-files'].map(parseGuestFilesHeader) }),
    ...(status.recovery.length > 0 && { recoveries: status.recovery.map(toGuestRecovery) }),
    ...(status.relocation.length > 0 && {
      relocations: status.relocation.map(({ vmid, kind, names }) => ({ vmid, isMove: kind === 'move', names })),
    }),
  }
}

function toGenerations(status: HostStatusReply): readonly HostConfigGeneration[] {
  return status.generation.map((generation) => {
    const trouble = status.trouble.find((record) => record.generation === generation.name)
    if (trouble === undefined) return generation
    return { ...generation, rollbackFailure: { what: trouble.problem, willRetry: trouble.next === 'again' } }
  })
}

function toFileFacts(host: string, status: FileStatusReply): InspectedHostFiles {
  return {
    managed: status.managed,
    paths: Object.fromEntries(status.path.map((record) => [record.path, toPathFact(host, record)])),
    texts: Object.fromEntries(status.text.map(({ path, content }) => [path, content.toString('latin1')])),
  }
}

function toPathFact(host: string, { path, content, mode, owner }: FileStatusReply['path'][number]): InspectedPathState {
  if (content === 'absent' || content === 'other') return { kind: content }
  if (mode === null || owner === null)
    throw createMalformedHostReplyError(host, `the mode or owner of ${path} is missing`)
  return { kind: 'file', content, mode, owner }
}

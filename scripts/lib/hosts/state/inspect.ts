/** Inspects one host and decodes its facts. An inspection is one call, and throws a FailureError without an answer. */
import { createPublicKey } from 'node:crypto'
import {
  queryFileStatus,
  queryHaStatus,
  queryHostStatus,
  type FileStatusReply,
  type HostStatusQuery,
  type HostStatusReply,
} from '../client/inspection.ts'
import { parseGuestFilesHeader } from '../client/guest-files.ts'
import type { GuestCreationRecord } from '../client/proxmox-guests.ts'
import { malformedReplyError } from '../call-errors.ts'
import type { Session } from '../session.ts'
import { parseMaintenanceRecord, toGuestRecovery, parseRecordedGuests } from '../open-work/records.ts'
import { timeoutAdvice } from '../../ssh/too-slow.ts'
import { unique, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { isX25519Key } from '../../bundle/text.ts'
import type { HostGeneratedKeyPairs } from '../client/host-state.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type {
  DeployedCommitRecord,
  HostFacts,
  HostConfigGeneration,
  InspectedPathState,
  PveNodeClusterFacts,
  GuestCreationStatus,
} from './facts.ts'
import { parseHealthCheck, describeHostProblems } from './host-problems.ts'
import { toSshKeyFacts } from './ssh-key-record.ts'
import { haveCommonIdentifier } from './volume-record.ts'
import { toReportedDestruction } from '../open-work/destructions.ts'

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
    deployed: deployed ? parseHostStateJsonFile<DeployedCommitRecord>(host, 'deployed', deployed.json) : null,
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
    ...omitUndefined({ sshKeys: toSshKeyFacts(host, status) }),
    ...(status.maintenance !== undefined && { maintenance: parseMaintenanceRecord(host, status.maintenance.json) }),
  }
}

function toOptionalFacts(status: HostStatusReply): Partial<HostFacts> {
  const { ceph, unit: units, 'upkeep-open': note, 'stopped-guests': stopped } = status
  const flag = (kind: keyof HostStatusReply) => (status[kind] === undefined ? undefined : true)
  const recordedGuests = omitUndefined({
    update: note && parseRecordedGuests('update', note.json),
    'stopped-guests': stopped && parseRecordedGuests('stopped-guests', stopped.json),
  })
  const daemons = status['ceph-daemon'].map(({ name }) => name)
  const states = Object.fromEntries(units.map(({ name, state }) => [name, state]))
  const origins = status['unit-origin'].map(({ unit, origin }) => [unit, origin] as const)
  const folders = status['managed-folder'].map(({ path, ...folder }) => [path, folder] as const)
  const relocations = status.relocation.map(({ vmid, kind, names, slot }) => ({
    vmid,
    isMove: kind === 'move',
    names,
    ...(slot !== null && { cloudInitSlot: slot }),
  }))
  return omitUndefined({
    recordedGuests: (note ?? stopped) && recordedGuests,
    failedRunRecord: status.failed?.json,
    leftOutRecord: status['left-out']?.json,
    createdFiles: unlessEmpty(status.created.map(({ path }) => path)),
    rearm: status.rearm,
    withoutSystemd: flag('no-systemd'),
    waitsForAddresses: flag('address-wait'),
    unitOrigins: origins.length > 0 ? Object.fromEntries(origins) : undefined,
    folders: folders.length > 0 ? Object.fromEntries(folders) : undefined,
    packagedUnits: unlessEmpty(status['packaged-unit'].map(({ name }) => name)),
    hasPveFirewall: flag('pve-firewall'),
    pveVersion: status['major-version']?.number,
    hasHaGroups: flag('ha-groups'),
    leftClusters: unlessEmpty(status['left-cluster'].map(({ cluster }) => cluster)),
    hasNewerRepository: flag('newer-repository'),
    ceph: ceph && { daemons, subnets: ceph.networks.match(/[\da-f.:]+\/\d+/gi) ?? [] },
    nextBoot: unlessEmpty(status['next-boot'].map(({ subject }) => subject).toSorted()),
    isUpkeepOpen: flag('upkeep-open'),
    upkeepNoout: status['upkeep-noout']?.osds.match(/osd\.\S*/g) ?? undefined,
    isShuttingDown: flag('shutting-down'),
    halfInstalled: flag('half-installed'),
    hasFailedInstallation: flag('install-failed'),
    repositoryFiles: unlessEmpty(status['other-repository'].map(({ path }) => path)),
    unavailable: unlessEmpty(status.unavailable.map(({ name }) => name)),
    heldBack: unlessEmpty(unique(status.held.map(({ unit }) => unit))),
    units: units.some(({ state }) => state !== 'starts') ? { states, parents: status['unit-parent'] } : undefined,
    guests: unlessEmpty(status.guest.map(toGuestCreationStatus)),
    runningCreations: unlessEmpty(status.creating.map(({ vmid }) => vmid)),
    hasStoppedGuests: flag('stopped-guests'),
    guestFiles: unlessEmpty(status['guest-files'].map(parseGuestFilesHeader)),
    recoveries: unlessEmpty(status.recovery.map(toGuestRecovery)),
    destructions: unlessEmpty(status.destruction.map(toReportedDestruction)),
    relocations: unlessEmpty(relocations),
  })
}

function toGenerations(status: HostStatusReply): readonly HostConfigGeneration[] {
  return status.generation.map((generation) => {
    const trouble = status.trouble.find((record) => record.generation === generation.name)
    if (trouble === undefined) return generation
    return { ...generation, rollbackFailure: { what: trouble.problem, willRetry: trouble.next === 'again' } }
  })
}

function toFileFacts(host: string, status: FileStatusReply): InspectedHostFiles {
  const packaged = new Set(status.packaged.map(({ path }) => path))
  const paths = Object.fromEntries(status.path.map((record) => [record.path, toPathFact(host, record, packaged)]))
  for (const { path, target } of status.symlink) paths[path] = { kind: 'other', linkTarget: target }

  return {
    managed: status.managed,
    paths,
    texts: Object.fromEntries(status.text.map(({ path, content }) => [path, content.toString('latin1')])),
  }
}

function toPathFact(
  host: string,
  { path, content, mode, owner, ownerIds }: FileStatusReply['path'][number],
  packaged: ReadonlySet<string>,
): InspectedPathState {
  if (content === 'absent' || content === 'other') return { kind: content }
  if (mode === null || owner === null) throw malformedReplyError(host, `the mode or owner of ${path} is missing`)
  return {
    kind: 'file',
    content,
    mode,
    owner,
    ...(ownerIds !== null && { ownerIds }),
    ...(packaged.has(path) && { isPackaged: true }),
  }
}

function toPveNodeClusterFacts(record: NonNullable<HostStatusReply['pve']>): PveNodeClusterFacts {
  const { mount, guests, formed, move, ...facts } = record
  const isMounted = mount === 'mounted'
  return { ...facts, confHashAfterJoin: formed, pvecmStatus: move, isMounted, guests: Object.fromEntries(guests) }
}

const recordedStates = ['making', 'made', 'stopped', 'released'] as const

function toGuestCreationStatus(record: GuestCreationRecord): GuestCreationStatus {
  const { note, notedName, creation, identifiers, recordedIdentifiers, ...guest } = record
  return {
    ...guest,
    recordedState: recordedStates.find((known) => known === note) ?? null,
    recordedName: notedName,
    isCreating: creation === 'running',
    ...(!['none', 'running', '0'].includes(creation) && { hasCreationFailed: true }),
    ...(creation === '0' && { wasCreatedHere: true }),
    ...(haveCommonIdentifier(identifiers ?? '', recordedIdentifiers ?? '') && { hasRecordedIdentifier: true }),
  }
}

/** Returns the key pairs that exist on the host. Throws a FailureError if a public key is malformed or too short. */
export function parseHostKeyPairRecords(host: string, records: HostGeneratedKeyPairs): HostFacts['keys'] {
  const existing = records.filter(({ hash }) => hash !== 'absent')
  const keys = existing.map(({ id, hash, publicHalf }) => {
    if (publicHalf !== null && (isX25519Key(publicHalf) || isRsa(publicHalf))) return [id, { hash, publicHalf }]
    const what = `its key "${id}" is not an X25519 key or an RSA key of at least 2048 bits`
    throw malformedReplyError(host, what)
  })
  return Object.fromEntries(keys)
}

function isRsa(publicHalf: string): boolean {
  try {
    const key = createPublicKey({ key: Buffer.from(publicHalf, 'base64'), format: 'der', type: 'pkcs1' })
    return (key.asymmetricKeyDetails?.modulusLength ?? 0) >= 2048
  } catch {
    return false
  }
}

/**
 * Parses a file that the host script wrote. Invalid JSON means that disk damage or a manual edit corrupted both the
 * file and its backup copy.
 */
function parseHostStateJsonFile<T>(host: string, name: string, json: string): T | null {
  const next = removalHint(host, name)
  const what = `its /var/lib/quorate/${name} is corrupt`
  let value: unknown
  try {
    value = JSON.parse(json)
  } catch (error) {
    throw malformedReplyError(host, what, error, next)
  }
  if (typeof value === 'object') return value as T | null
  throw malformedReplyError(host, what, undefined, next)
}

/** Always removes the manifest, because a deployment records the commit again only if the manifest changes. */
function removalHint(host: string, name: string): string {
  const paths = unique(['copy', name, 'manifest.json']).map((each) => `/var/lib/quorate/${each}`)
  return `as root on ${host}: rm -rf ${paths.join(' ')}; quorate then compares the host's files with the lab from scratch`
}

/**
 * Checks that the manifest has the shape of a bundle, because planning relies on it. The contents are not validated,
 * since they affect only this host.
 */
function parseHostManifest(host: string, json: string, vmid?: number): HostConfigBundle {
  const value = parseHostStateJsonFile<Partial<HostConfigBundle>>(host, 'manifest.json', json)
  const isThisHost = value?.host === host || (vmid !== undefined && value?.way?.guest?.vmid === vmid)
  const isBundle = value?.format === 1 && isThisHost && Array.isArray(value.parts) && Array.isArray(value.groups)
  if (isBundle && typeof value.services === 'object') return value as HostConfigBundle
  const what =
    'its /var/lib/quorate/manifest.json was deployed under another host name, or has a format that this version of quorate cannot read'
  const otherHost = isThisHost ? undefined : value?.host
  const next = typeof otherHost === 'string' ? otherHostHint(host, otherHost) : removalHint(host, 'manifest.json')
  throw malformedReplyError(host, what, undefined, next, { without: typeof otherHost === 'string' ? [otherHost] : [] })
}

/**
 * With a wrong address, removing the manifest would let this host's files overwrite those of another host. After a
 * rename, the deployment would also connect under the old name, to remove that host's files.
 */
function otherHostHint(host: string, deployedName: string): string {
  const oldName = /^[\w.-]{1,63}$/.test(deployedName) ? deployedName : 'OLD-NAME'
  return `check the address of ${host} in the lab, because ${oldName} may be answering there; only if the address is right, run ${removalHint(host, 'manifest.json')}; if you renamed ${oldName} to ${host}, add --without ${oldName}`
}

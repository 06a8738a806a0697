/** Inspects many hosts, and uses what the nodes have recorded about guests that were stopped in earlier deployments. */
import pLimit from 'p-limit'
import type { LabRendering } from '../../bundle/rendering.ts'
import { reasonOf } from '../../failure.ts'
import { UnusableHostError } from '../../ssh/remote.ts'
import type { Session } from '../session.ts'
import { unique, omitUndefined } from '../../../../renderers/shared/collections.ts'
import { intersectOrSubtractSshEndpoints, listSshRouteEndpoints } from '../../bundle/ssh-route.ts'
import { readListedSshKeys } from '../../bundle/listed-ssh-keys.ts'
import { listHostFolders } from '../../bundle/folders.ts'
import { hostsToInspect } from '../../bundle/select-hosts.ts'
import {
  excuseIgnoredHaGuests,
  recheckDriftInCoManagedFiles,
  releaseDepartedGuests,
  applyRecoveriesToFacts,
} from './excused-drift.ts'
import { isCoManagedFile } from './shared-entries.ts'
import { applyHaGroupConversionToFacts } from './converted-ha-groups.ts'
import { listVolumeRecordPaths } from './volume-record.ts'
import { listLabUnits } from './boot-units.ts'
import { applyGuestRenamesToFacts } from './guest-edits.ts'
import { emptyHostInspectionQuery, inspectHost, type HostInspectionQuery } from './inspect.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { findFileSerialNumber, type FileSerialNumber } from './desired-file.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { collectGuestFilesHeaders, listGuestsWithRecordedFiles, readGuestFiles } from './guest-files.ts'
import { filesOfBundle } from './bundle-lookup.ts'

export interface LabInspection {
  readonly facts: LabFacts
  /** Hosts that could not be inspected, with the reason. */
  readonly unreachable: ReadonlyMap<string, string>
  /**
   * The hosts in `unreachable` that did respond, with an error that says how to regain access. They must not be treated
   * as lost.
   */
  readonly reachableErrors: ReadonlyMap<string, UnusableHostError>
  /** What to do about the hosts in `unreachable` for which the nodes know the cause. */
  readonly remedies?: ReadonlyMap<string, string>
}

/** Limits both the hosts queried and the connections opened at the same time. */
export const maxConcurrentHosts = 32

export async function inspectHostsConcurrently(
  session: Session,
  target: LabRendering,
  hosts: readonly string[],
  buildQuery = (host: string): HostInspectionQuery => buildInspectionQuery(target, host),
): Promise<LabInspection> {
  const limit = pLimit(maxConcurrentHosts)
  const facts = new Map<string, HostFacts>()
  const unreachable = new Map<string, string>()
  const reachableErrors = new Map<string, UnusableHostError>()
  const inspect = async (host: string) => {
    try {
      const inspected = applyHaGroupConversionToFacts(await inspectHost(host, session, buildQuery(host)))
      const fact = releaseDepartedGuests(inspected, target)
      facts.set(host, await recheckDriftInCoManagedFiles(session, fact))
    } catch (error) {
      unreachable.set(host, reasonOf(error))
      if (error instanceof UnusableHostError) reachableErrors.set(host, error)
    }
  }
  await Promise.all(hosts.map((host) => limit(inspect, host)))
  const inOrder = [...facts]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([host, fact]) => [host, applyRecoveriesToFacts(excuseIgnoredHaGuests(fact, facts))] as const)
  return { facts: applyGuestRenamesToFacts(new Map(inOrder), target), unreachable, reachableErrors }
}

function buildInspectionQuery(target: LabRendering, host: string): HostInspectionQuery {
  const bundle = target.hosts[host]
  if (bundle === undefined) return emptyHostInspectionQuery
  const files = filesOfBundle(bundle)
  const packages = bundle.parts.flatMap(({ needs }) => Object.entries(needs.packages))
  const packagesByPath = Object.fromEntries(packages.map(([name, path]) => [path, name]))
  const otherPaths = bundle.parts.flatMap(({ needs }) => [...needs.directories, ...Object.keys(needs.byHand ?? {})])
  const serials = Object.entries(fileSerialNumbersByPath({ ...target, hosts: { [host]: bundle } }))
  const guests = bundle.kind === 'node' ? { ...target.guests, ...target.guestsToDestroy } : {}
  const secretIds = unique(files.flatMap((file) => Object.keys(file.secrets)))
  return omitUndefined({
    ...buildUnitInspectionQuery(target, host),
    ...buildAccountInspectionQuery(target, host),
    ...buildFolderInspectionQuery(target, host),
    paths: unique(files.map(({ path }) => path)).toSorted(),
    texts: files.filter(isCoManagedFile).flatMap(({ path }) => [path, ...listVolumeRecordPaths(path)]),
    requiredPaths: unique([...Object.keys(packagesByPath), ...otherPaths]).toSorted(),
    packages: target.packages === 'install' ? packagesByPath : undefined,
    serials: serials.map(([path, { prefix }]) => ({ path, prefix })),
    keys: secretIds.filter((id) => target.secrets[id]?.madeOn === bundle.host).toSorted(),
    vmid: bundle.way.guest?.vmid,
    repository: target.repositories?.[host],
    guests: bundle.kind === 'node' ? Object.values(guests).map(({ vmid }) => vmid) : undefined,
  })
}

export function buildUnitInspectionQuery(target: LabRendering, host: string): HostInspectionQuery {
  const units = [...listLabUnits(target.hosts[host])].filter(([, intent]) => intent !== 'disabled')
  return { units: units.map(([unit]) => unit) }
}

/** Asks for the accounts that the lab gives SSH keys. */
export function buildAccountInspectionQuery(target: LabRendering, host: string): HostInspectionQuery {
  const accounts = Object.keys(readListedSshKeys(target.hosts[host])).filter((user) => user !== 'root')
  return accounts.length === 0 ? {} : { accounts }
}

export function buildFolderInspectionQuery(target: LabRendering, host: string): HostInspectionQuery {
  const folders = listHostFolders(target.hosts[host]).map(({ path, base }) => ({ path, base }))
  return folders.length === 0 ? {} : { folders }
}

/** The files that contain a serial number, which may only increase. */
export function fileSerialNumbersByPath(target: LabRendering): Readonly<Record<string, FileSerialNumber>> {
  const serials: Record<string, FileSerialNumber> = {}
  for (const { path, content } of Object.values(target.hosts).flatMap(filesOfBundle)) {
    const serial = findFileSerialNumber(target.contents[content] ?? [])
    if (serial !== null) serials[path] = serial
  }
  return serials
}

/**
 * Calls `inspect` for `hosts`. Calls it again for the guests that have lost their last file in the lab but still have
 * files, if `isIncluded` accepts them, and for those that may still have an earlier SSH port or user.
 */
export async function inspectLabHosts(
  session: Session,
  target: LabRendering,
  hosts: readonly string[],
  inspect: (hosts: readonly string[]) => Promise<LabInspection>,
  isIncluded: (guest: string) => boolean = () => false,
): Promise<LabInspection> {
  let results = await inspect(hosts)
  const inspectMore = async (guests: readonly string[]) => {
    if (guests.length > 0) results = mergeResults(results, await inspect(guests), target)
  }
  const inspected = new Set(hosts)
  const withFiles = hostsToInspect(target, listGuestsWithRecordedFiles(results.facts, target))
  await inspectMore(withFiles.filter((host) => !inspected.has(host) && isIncluded(host)))
  await inspectMore(await preferRecordedEndpoints(session, target, results))
  return { ...results, facts: addMissedDeployments(results.facts, target) }
}

/** Returns the unreachable guests that were last deployed with other endpoints, which the session then tries first. */
async function preferRecordedEndpoints(
  session: Session,
  target: LabRendering,
  { facts, unreachable }: LabInspection,
): Promise<readonly string[]> {
  const records = await readGuestFiles(session, target, facts, [...unreachable.keys()])
  const guests: string[] = []
  for (const [guest, { endpoints }] of records) {
    const current = listSshRouteEndpoints(target.hosts[guest]!.way)
    // Its node may have given it a new address meanwhile.
    const logins = endpoints.flatMap((old) => current.map(({ address }) => ({ ...old, address })))
    const candidates = [...intersectOrSubtractSshEndpoints(logins, 'subtract', endpoints), ...endpoints]
    const untried = intersectOrSubtractSshEndpoints(candidates, 'subtract', current).filter(
      ({ port, user }) => !current.some((endpoint) => endpoint.port === port && endpoint.user === user),
    )
    if (untried.length === 0) continue
    session.reconnect(guest, untried)
    guests.push(guest)
  }
  return guests
}

function mergeResults(first: LabInspection, second: LabInspection, target: LabRendering): LabInspection {
  const merge = <T>(one: ReadonlyMap<string, T>, other: ReadonlyMap<string, T>) =>
    new Map([...one, ...other].filter(([host]) => !second.facts.has(host)))
  const facts = new Map([...first.facts, ...second.facts].toSorted(([a], [b]) => (a < b ? -1 : 1)))
  return {
    facts: applyGuestRenamesToFacts(facts, target),
    unreachable: merge(first.unreachable, second.unreachable),
    reachableErrors: merge(first.reachableErrors, second.reachableErrors),
  }
}

function addMissedDeployments(facts: LabFacts, target: LabRendering): LabFacts {
  const headers = collectGuestFilesHeaders(facts)
  const vmids = listGuestVmids(target)
  const result = new Map(facts)
  for (const [host, fact] of facts) {
    const missed = headers.get(vmids.get(host) ?? 0)?.missed
    // A run that failed later may have updated the guest, but not its record.
    if (missed !== undefined && missed.at > (fact.deployed?.at ?? '')) result.set(host, { ...fact, missed })
  }
  return result
}

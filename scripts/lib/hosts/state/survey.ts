/** Inspects all hosts concurrently and decides whether a deployment may start. */
import pLimit from 'p-limit'
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { reasonOf, refused, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { HostRespondedButUnusableError } from '../../ssh/reachable-host-error.ts'
import { excuseIgnoredHaGuests } from '../open-work/list.ts'
import { HostRefusedCallError } from '../call-errors.ts'
import type { Session } from '../session.ts'
import { canLockWithout } from '../lease/majority.ts'
import { UntrustedSshHostKeyError, pinHostKeysHint } from '../../ssh/connect-errors.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { isCoManagedFile, recheckDriftInCoManagedFiles } from './shared-entries.ts'
import { applyHaGroupConversionToFacts } from './converted-ha-groups.ts'
import { listVolumeRecordPaths } from './volume-record.ts'
import { listLabUnits } from './boot-units/lab-units.ts'
import { releaseDepartedGuests } from './departed-guests.ts'
import { applyRecoveriesToFacts } from './recovering-guests.ts'
import { applyGuestRenamesToFacts } from './guest-edits.ts'
import { emptyHostInspectionQuery, inspectHost, type HostInspectionQuery } from './inspect.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { packagesToInstall, findUnmetHostPrerequisites } from './prerequisites.ts'
import { findFileSerialNumber, type FileSerialNumber } from './desired-file.ts'

export interface HostInspectionResults {
  readonly facts: LabFacts
  /** Hosts that could not be inspected, with the reason. */
  readonly unreachable: ReadonlyMap<string, string>
  /**
   * The hosts in `unreachable` that did respond, with an error that says how to regain access. They must not be treated
   * as lost.
   */
  readonly reachableErrors: ReadonlyMap<string, HostRespondedButUnusableError>
  /** What to do about the hosts in `unreachable` for which the nodes know the cause. */
  readonly remedies?: ReadonlyMap<string, string>
}

/** Limits both the hosts queried and the connections opened at the same time. */
export const maxConcurrentHosts = 32
/** With less free space, a generation (one deployed version of the host's files) might not fit. */
const minFreeKib = 16 * 1024

export async function inspectHostsConcurrently(
  session: Session,
  target: LabRendering,
  hosts: readonly string[],
  buildQuery = (host: string): HostInspectionQuery => buildInspectionQuery(target, host),
): Promise<HostInspectionResults> {
  const limit = pLimit(maxConcurrentHosts)
  const facts = new Map<string, HostFacts>()
  const unreachable = new Map<string, string>()
  const reachableErrors = new Map<string, HostRespondedButUnusableError>()
  await Promise.all(
    hosts.map((host) =>
      limit(async () => {
        try {
          const inspected = applyHaGroupConversionToFacts(await inspectHost(host, session, buildQuery(host)))
          const fact = releaseDepartedGuests(inspected, target)
          facts.set(host, await recheckDriftInCoManagedFiles(session, fact))
        } catch (error) {
          unreachable.set(host, reasonOf(error))
          if (error instanceof HostRespondedButUnusableError) reachableErrors.set(host, error)
        }
      }),
    ),
  )
  const inOrder = [...facts]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([host, fact]) => [host, applyRecoveriesToFacts(excuseIgnoredHaGuests(fact, facts))] as const)
  return { facts: applyGuestRenamesToFacts(new Map(inOrder), target), unreachable, reachableErrors }
}

/** The files that contain a serial number, which may only increase. */
export function fileSerialNumbersByPath(target: LabRendering): Readonly<Record<string, FileSerialNumber>> {
  const files = Object.values(target.hosts).flatMap(bundleFiles)
  return Object.fromEntries(
    files.flatMap((file) => {
      const serial = findFileSerialNumber(target.contents[file.content] ?? [])
      return serial === null ? [] : [[file.path, serial] as const]
    }),
  )
}

export function buildUnitInspectionQuery(target: LabRendering, host: string): HostInspectionQuery {
  return {
    units: [...listLabUnits(target.hosts[host])].flatMap(([unit, intent]) => (intent === 'disabled' ? [] : [unit])),
  }
}

function buildInspectionQuery(target: LabRendering, host: string): HostInspectionQuery {
  const bundle = target.hosts[host]
  if (bundle === undefined) return emptyHostInspectionQuery
  const paths = new Set(bundleFiles(bundle).map(({ path }) => path))
  const needs = bundle.parts.flatMap(({ needs: item }) => [
    ...Object.values(item.packages),
    ...item.directories,
    ...Object.keys(item.byHand ?? {}),
  ])
  const serials = Object.entries(fileSerialNumbersByPath({ ...target, hosts: { [host]: bundle } }))
  return {
    ...buildUnitInspectionQuery(target, host),
    paths: [...paths].toSorted(),
    texts: bundleFiles(bundle)
      .filter(isCoManagedFile)
      .flatMap(({ path }) => [path, ...listVolumeRecordPaths(path)]),
    requiredPaths: unique(needs).toSorted(),
    ...(target.packages === 'install' ? { packages: packagesByPath(bundle) } : {}),
    serials: serials.map(([path, { prefix }]) => ({ path, prefix })),
    keys: hostGeneratedKeyIds(target, bundle),
    ...(bundle.way.guest === undefined ? {} : { vmid: bundle.way.guest.vmid }),
    ...(target.repositories?.[host] === undefined ? {} : { repository: target.repositories[host] }),
    ...(bundle.kind === 'node' && target.guests !== undefined
      ? { guests: Object.values(target.guests).map(({ vmid }) => vmid) }
      : {}),
  }
}

function packagesByPath({ parts }: HostConfigBundle): Readonly<Record<string, string>> {
  return Object.fromEntries(
    parts.flatMap(({ needs }) => Object.entries(needs.packages).map(([name, path]) => [path, name])),
  )
}

function hostGeneratedKeyIds({ secrets }: LabRendering, bundle: HostConfigBundle): readonly Id[] {
  const ids = new Set(bundleFiles(bundle).flatMap((file) => Object.keys(file.secrets)))
  return [...ids].filter((id) => secrets[id]?.madeOn === bundle.host).toSorted()
}

function bundleFiles(bundle: HostConfigBundle) {
  return bundle.parts.flatMap(({ files }) => files)
}

/** Throws a FailureError if any host is not ready for a deployment. The error covers all affected hosts at once. */
export function refuseHostsNotReadyToDeploy(
  inspection: HostInspectionResults,
  target: LabRendering,
  without: readonly string[],
): void {
  refuseUnreachableHosts(inspection, target, without)
  for (const check of hostReadinessChecks) check(inspection.facts, target)
}

/** The checks of hosts that have answered. */
export const hostReadinessChecks: readonly ((facts: LabFacts, target: LabRendering) => void)[] = [
  refusePendingNetworkChanges,
  refuseMissingPrerequisites,
  refuseFullDisks,
]

export function refuseUnreachableHosts(
  { unreachable, reachableErrors, remedies }: HostInspectionResults,
  target: LabRendering,
  without: readonly string[],
  command: 'deploy' | 'restore' | 'rebuild' | 'replace' = 'deploy',
): void {
  const failed = [...unreachable].filter(([host]) => !without.includes(host)).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const unresponsive = failed.filter(([host]) => !reachableErrors.has(host)).map(([host]) => host)
  const unexplained = unresponsive.filter((host) => remedies?.has(host) !== true)
  if (failed.length > 0)
    throw unreadyError(
      // Prefer the error of a host that did respond, because its cause is more specific.
      failed.flatMap(([host]) => reachableErrors.get(host) ?? [])[0]?.failure.code ?? 'host-unreachable',
      failed.map(([host, what]) => ({ host, what })),
      [
        ...failed.flatMap(([host]) => remedies?.get(host) ?? []),
        ...reachableHostRemedies(failed.flatMap(([host]) => reachableErrors.get(host) ?? [])),
        ...(unexplained.length === 0 ? [] : [unreachableHostRemedy(unexplained, target)]),
      ],
      unresponsive.length === 0 || command === 'rebuild' || !canLockWithout(target, [...without, ...unresponsive])
        ? ''
        : `; or use --without ${unresponsive.join(' ')} to treat ${inflect(unresponsive, 'it', 'them')} as down and continue if that is safe`,
      command === 'deploy' ? 'deploy' : 'run',
    )
}

function refusePendingNetworkChanges(facts: LabFacts): void {
  const waiting = [...facts.values()]
    .filter(({ hasPendingNetworkChange }) => hasPendingNetworkChange)
    .map(({ host }) => host)
  if (waiting.length > 0) {
    throw unreadyError(
      'network-change-pending',
      waiting.map((host) => ({
        host,
        what: `${host} has a pending network change from the web interface (/etc/network/interfaces.new), which would overwrite quorate's file at the next reboot`,
      })),
      [
        `apply or revert that change in the web interface (Node, System, Network); as root on ${waiting.join(', ')}: "diff /etc/network/interfaces /etc/network/interfaces.new" shows it, and "rm /etc/network/interfaces.new" discards it`,
      ],
    )
  }
}

function refuseMissingPrerequisites(facts: LabFacts, target: LabRendering): void {
  // Skip hosts that are about to get packages, because those may provide the other missing paths.
  const missing = [...facts.values()]
    .filter((item) => packagesToInstall(item, target).length === 0)
    .flatMap((item) => findUnmetHostPrerequisites(item, target.hosts[item.host]))
  if (missing.length > 0)
    throw unreadyError(
      'prerequisite-missing',
      missing,
      missing.map(({ next }) => next),
    )
}

function refuseFullDisks(facts: LabFacts): void {
  const full = [...facts.values()].filter(({ freeKib }) => freeKib < minFreeKib)
  if (full.length > 0) {
    throw unreadyError(
      'host-disk-full',
      full.map(({ host, freeKib }) => ({ host, what: `${host} has only ${freeKib} KiB free for /var/lib/quorate` })),
      [`make sure that at least ${minFreeKib} KiB are free`],
    )
  }
}

/** How to regain access to hosts that responded with an error. */
function reachableHostRemedies(errors: readonly HostRespondedButUnusableError[]): readonly string[] {
  const refusingHosts = errors
    .filter((error) => error instanceof HostRefusedCallError)
    .map(({ failure }) => failure.where)
  const unpinned = errors.filter((error) => error instanceof UntrustedSshHostKeyError)
  const others = errors.filter(
    (error) => !(error instanceof HostRefusedCallError || error instanceof UntrustedSshHostKeyError),
  )
  return [
    ...(refusingHosts.length === 0
      ? []
      : [`fix the ${inflect(refusingHosts, 'problem')} reported by ${joinNames(refusingHosts)}`]),
    ...(unpinned.length === 0 ? [] : [pinHostKeysHint]),
    ...others.map(({ failure }) => failure.next),
  ]
}

/** No node has reported on these guests, so they may be stopped or may never have been created. */
function unreachableHostRemedy(hosts: readonly string[], target: LabRendering): string {
  const guests = hosts.filter((host) => target.hosts[host]?.kind === 'guest')
  const nodes = hosts.filter((host) => !guests.includes(host))
  const remedies = [
    ...(nodes.length === 0
      ? []
      : [`check that ${joinNames(nodes)} ${inflect(nodes, 'is', 'are')} powered on and reachable`]),
    ...(guests.length === 0
      ? []
      : [
          `start ${joinNames(guests)}, or first create ${inflect(guests, 'it', 'the missing guests')} with the address given in the lab, and check the SSH port (management.port)`,
        ]),
  ]
  return remedies.join('; ')
}

interface HostProblem {
  readonly host: string
  readonly what: string
}

/** `remedies` must be done before the command is run again. `alternative` is another way to proceed. */
function unreadyError(
  code: FailureCode,
  problems: readonly HostProblem[],
  remedies: readonly string[],
  alternative = '',
  verb = 'deploy',
): FailureError {
  return refused(code, unique(problems.map(({ host }) => host)).join(', '), {
    what: problems.map(({ what }) => what).join('; '),
    next: `${unique(remedies).join('; ')}; then ${verb} again${alternative}`,
  })
}

function joinNames(hosts: readonly string[]): string {
  return hosts.join(', ')
}

/** Decides whether the hosts are ready for a deployment, and which packages it must install first. Pure. */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { listHostFolders } from '../../bundle/folders.ts'
import { listUnpackagedPrograms } from '../../bundle/unpackaged-programs.ts'
import { mergeSuggestions, refused, type FailureError, type Failure } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { UnusableHostError } from '../../ssh/remote.ts'
import { HostRefusedCallError } from '../call-errors.ts'
import { canLockWithout } from '../lease/majority.ts'
import { UntrustedSshHostKeyError, pinHostKeysHint } from '../../ssh/connect-errors.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import type { LabInspection } from './survey.ts'
import { isDpkgRequirement } from '../../../../renderers/shared/model/part.ts'

/** With less free space, a generation (one deployed version of the host's files) might not fit. */
const minFreeKib = 16 * 1024

interface HostProblem {
  readonly host: string
  readonly what: string
}

/** Throws a FailureError if any host is not ready for a deployment. The error covers all affected hosts at once. */
export function refuseHostsNotReadyToDeploy(
  inspection: LabInspection,
  target: LabRendering,
  without: readonly string[],
): void {
  refuseUnreachableHosts(inspection, target, without)
  for (const check of hostReadinessChecks) check(inspection.facts, target)
  refuseFullDisks(inspection.facts, target, [...inspection.facts.keys()])
}

/** The checks of hosts that have answered. */
export const hostReadinessChecks: readonly ((facts: LabFacts, target: LabRendering) => void)[] = [
  refusePendingNetworkChanges,
  refuseMissingPrerequisites,
]

export function refuseUnreachableHosts(
  { unreachable, reachableErrors, remedies }: LabInspection,
  target: LabRendering,
  without: readonly string[],
  command: 'deploy' | 'restore' | 'rebuild' | 'replace' = 'deploy',
): void {
  const hosts = [...unreachable.keys()].filter((host) => !without.includes(host)).toSorted()
  if (hosts.length === 0) return
  const errors = hosts.flatMap((host) => reachableErrors.get(host) ?? [])
  const unresponsive = hosts.filter((host) => !reachableErrors.has(host))
  const unexplained = unresponsive.filter((host) => remedies?.has(host) !== true)
  const advice = [...hosts.flatMap((host) => remedies?.get(host) ?? []), ...reachableHostRemedies(errors)]
  if (unexplained.length > 0) advice.push(unreachableHostRemedy(unexplained, target))
  let retry = command === 'deploy' ? 'deploy again' : 'run again'
  const canSkip =
    unresponsive.length > 0 && command !== 'rebuild' && canLockWithout(target, [...without, ...unresponsive])
  if (canSkip)
    retry += `; or use --without ${unresponsive.join(' ')} to treat ${inflect(unresponsive, 'it', 'them')} as down and continue if that is safe`
  const problems = hosts.map((host) => ({ host, what: unreachable.get(host)! }))
  const suggestions = [...errors.map(({ failure }) => failure.suggests), { without: canSkip ? unresponsive : [] }]
  // Prefer the error of a host that did respond, because its cause is more specific.
  throw unreadyError(errors[0]?.failure.code ?? 'host-unreachable', problems, advice, retry, suggestions)
}

/** How to regain access to hosts that responded with an error. */
function reachableHostRemedies(errors: readonly UnusableHostError[]): readonly string[] {
  const remedies: string[] = []
  const refusing = errors.filter((error) => error instanceof HostRefusedCallError).map(({ failure }) => failure.where)
  if (refusing.length > 0) remedies.push(`fix the ${inflect(refusing, 'problem')} reported by ${refusing.join(', ')}`)
  if (errors.some((error) => error instanceof UntrustedSshHostKeyError)) remedies.push(pinHostKeysHint)
  const others = errors.filter(
    (error) => !(error instanceof HostRefusedCallError || error instanceof UntrustedSshHostKeyError),
  )
  return [...remedies, ...others.map(({ failure }) => failure.next)]
}

/** No node has reported on these guests, so they may be stopped or may never have been created. */
function unreachableHostRemedy(hosts: readonly string[], target: LabRendering): string {
  const guests = hosts.filter((host) => target.hosts[host]?.kind === 'guest')
  const nodes = hosts.filter((host) => !guests.includes(host))
  const forNodes = `check that ${nodes.join(', ')} ${inflect(nodes, 'is', 'are')} powered on and reachable`
  if (guests.length === 0) return forNodes
  const forGuests = `start ${guests.join(', ')}, or first create ${inflect(guests, 'it', 'the missing guests')} with the address given in the lab, and check the SSH port (management.port)`
  return nodes.length === 0 ? forGuests : `${forNodes}; ${forGuests}`
}

function refusePendingNetworkChanges(facts: LabFacts): void {
  const waiting = [...facts.values()].filter((fact) => fact.hasPendingNetworkChange).map(({ host }) => host)
  if (waiting.length === 0) return
  const problems = waiting.map((host) => ({
    host,
    what: `${host} has a pending network change from the web interface (/etc/network/interfaces.new), which would overwrite quorate's file at the next reboot`,
  }))
  const remedy = `apply or revert that change in the web interface (Node, System, Network); as root on ${waiting.join(', ')}: "diff /etc/network/interfaces /etc/network/interfaces.new" shows it, and "rm /etc/network/interfaces.new" discards it`
  throw unreadyError('network-change-pending', problems, [remedy])
}

function refuseMissingPrerequisites(facts: LabFacts, target: LabRendering): void {
  const problems: HostProblem[] = []
  const remedies: string[] = []
  for (const { host, missing } of facts.values()) {
    // Skip hosts that are about to get packages, because those may provide the other missing paths.
    if (packagesToInstall({ host, missing }, target).length > 0) continue

    const installable = listUnpackagedPrograms(target, host).filter(({ installer }) => installer !== null)
    for (const path of missing) {
      if ([...installable, ...listHostFolders(target.hosts[host])].some((each) => each.path === path)) continue
      const { what, next } = describeMissingPath(host, path, target.hosts[host])
      problems.push({ host, what })
      remedies.push(next)
    }
  }
  if (problems.length > 0) throw unreadyError('prerequisite-missing', problems, remedies)
}

/** Returns sorted package names. Empty if the lab leaves installation to the administrator. */
export function packagesToInstall(
  { host, missing }: Pick<HostFacts, 'host' | 'missing'>,
  { packages, hosts }: Pick<LabRendering, 'packages' | 'hosts'>,
): readonly string[] {
  if (packages !== 'install') return []
  const names = requiredPackages(hosts[host]).flatMap(([name, path]) => (missing.includes(path) ? [name] : []))
  return unique(names).toSorted()
}

function describeMissingPath(host: string, path: string, bundle?: HostConfigBundle): Pick<Failure, 'what' | 'next'> {
  const what = `${host} has no ${path}`
  const [instruction] = bundle?.parts.flatMap(({ needs }) => needs.byHand?.[path] ?? []) ?? []
  if (instruction !== undefined) return { what, next: instruction }
  const name = requiredPackages(bundle).find(([, file]) => file === path)?.[0]
  if (name === undefined) return { what, next: `on ${host}: mkdir -p ${path}` }
  const lack = isDpkgRequirement(path) ? `${host} lacks the package ${name}` : `${what} (package ${name})`
  return { what: lack, next: `on ${host}: apt-get install ${name}` }
}

/** Each package's name, and a path that it installs. */
function requiredPackages(bundle: HostConfigBundle | undefined): readonly (readonly [string, string])[] {
  return bundle?.parts.flatMap(({ needs }) => Object.entries(needs.packages)) ?? []
}

export function isDiskFull({ freeKib }: HostFacts): boolean {
  return freeKib < minFreeKib
}

export function listFullHosts(facts: LabFacts): readonly string[] {
  return [...facts.values()].filter(isDiskFull).map(({ host }) => host)
}

/** `written` are the hosts that need free space. */
export function refuseFullDisks(facts: LabFacts, target: LabRendering, written: readonly string[]): void {
  const full = listFullHosts(facts).filter((host) => written.includes(host))
  if (full.length === 0) return

  const problems = full.map((host) => ({
    host,
    what: `${host} has only ${facts.get(host)?.freeKib} KiB free for /var/lib/quorate`,
  }))
  const enlargements = full.flatMap((host) => {
    const tool = target.guests?.[host]?.tool
    const inVm = tool === 'qm' ? ', and grow the file system in the VM, as cloud-init does at a reboot' : ''
    return tool === undefined
      ? []
      : `or raise "create.disk" in guests/${host}.yaml (with --without ${host}, a run enlarges the disk and writes nothing to it)${inVm}`
  })
  const remedies = [`make sure that at least ${minFreeKib} KiB are free`, ...enlargements]
  const without = full.filter((host) => target.guests?.[host] !== undefined)
  throw unreadyError('host-disk-full', problems, remedies, 'deploy again', [{ without }])
}

/** `remedies` must be done first. `retry` says how to proceed after that. */
function unreadyError(
  code: FailureCode,
  problems: readonly HostProblem[],
  remedies: readonly string[],
  retry = 'deploy again',
  suggestions: readonly Failure['suggests'][] = [],
): FailureError {
  return refused(code, unique(problems.map(({ host }) => host)).join(', '), {
    what: problems.map(({ what }) => what).join('; '),
    next: `${unique(remedies).join('; ')}; then ${retry}`,
    ...mergeSuggestions(suggestions),
  })
}

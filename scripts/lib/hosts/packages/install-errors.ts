/** Builds the errors for packages that could not be installed, with apt's output and a suggested fix. */
import { failed, type FailureError, type Failure } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { truncateOutput } from '../truncate-output.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isDiskTooFull } from './apt-simulation.ts'

/** packages.sh prints this line and continues with the existing package lists. */
const updateFailedMarker = 'W: some package lists could not be updated'

/** `objection` describes what the installation would do, for example "would remove exim4". */
export function packageInstallRefusedError(
  host: string,
  wanted: readonly string[],
  objection: string,
  room: Parameters<typeof isDiskTooFull>[0],
): FailureError {
  const what = `${host} needs ${wanted.join(', ')}, but installing ${inflect(wanted, 'it', 'them')} ${objection}`
  const resize = isDiskTooFull(room) ? `give ${host} a larger disk, or ` : ''
  const next = `${resize}review the installation by running it manually ${manualInstallCommand(host, wanted)}`
  return installError('package-plan-refused', host, what, 'nothing was installed on this host', next)
}

/** The cause is read from `log`, apt's output, because apt exits with 100 for every error. */
export function packageInstallFailedError(
  host: string,
  wanted: readonly string[],
  log: readonly string[],
): FailureError {
  const errors = listErrors(log)
  // dpkg's first error is the cause, and the others are usually about the packages that depend on that one.
  const cause = errors.filter((line) => line.startsWith('dpkg: error')).slice(0, 1)
  const aptErrors = truncateOutput(unique([...cause, ...unique(errors).slice(-3)]).join(' | '), 600)
  const names = wanted.join(', ') || 'the packages of an earlier run'
  const updateEnd = log.indexOf(updateFailedMarker)
  const sources = updateEnd < 0 ? null : describeAptSourceErrors(log.slice(0, updateEnd).join('\n'))
  if (sources !== null) {
    const what = `${names} cannot be installed on ${host} because "apt-get update" failed: ${sources.what}; ${truncateOutput(errors.at(-1) ?? '', 200)}`
    const next = sources.isUnreadable === true ? `${adviseOnAccess(host)}; or ${sources.next}` : sources.next
    return installError('package-sources-failed', host, what, 'no package was installed', next)
  }
  const unconfigured = listUnconfiguredPackages(log)
  const what = `${names} cannot be installed on ${host}: ${aptErrors || 'the installation was interrupted'}`
  const now = describeHostState(host, listPackagesAfter('W: removed again:', log), unconfigured)
  const next = unconfigured.length > 0 ? adviseOnUnconfiguredPackages(host, log) : suggestFix(host, wanted, aptErrors)
  return installError('package-install-failed', host, what, now, next)
}

/** dpkg gives the reason for an error in an indented line below it. */
function listErrors(log: readonly string[]): readonly string[] {
  return log.flatMap((line, index) => {
    if (!/^(?:E|Err|dpkg): ?/.test(line)) return []
    const next = log[index + 1] ?? ''
    return line.startsWith('dpkg') && next.startsWith(' ') ? `${line} ${next.trim()}` : line
  })
}

/** For packages that apt reports as installed although the program that the lab needs is missing. */
export function packageFilesMissingError(
  host: string,
  missing: readonly string[],
  paths: readonly string[],
): FailureError {
  const names = missing.join(' ')
  const what = `${missing.join(', ')} ${inflect(missing, 'is', 'are')} installed on ${host}, but ${paths.join(', ')} ${inflect(paths, 'is', 'are')} still missing`
  const next = `if the lab names the wrong path, correct it ("dpkg -L ${names}" on ${host} lists the files); otherwise, on ${host}: apt-get install --reinstall ${names}`
  return installError('prerequisite-missing', host, what, 'nothing else was done on this host', next)
}

function installError(code: FailureCode, host: string, what: string, hostState: string, next: string): FailureError {
  return failed(code, host, { what, now: hostState, next: `${next}; then deploy again` })
}

interface AptSourceProblem extends Pick<Failure, 'what' | 'next'> {
  /** Set if the host's network may be the cause. */
  readonly isUnreadable?: true
}

/** Interprets the errors of "apt-get update". Returns null if every source was read. */
export function describeAptSourceErrors(output: string): AptSourceProblem | null {
  const errors = output.match(/(?<=^E: )(?:Failed to fetch|The repository|Could not get lock \S*\/lists\/).*/gm)
  if (errors === null) return null
  // The host script prints this line for each file that lists a failing source.
  const files = unique(output.match(/(?<=^source-file ).*/gm)).join(', ')
  const source = files === '' ? 'a package source' : `the package source in ${files}`
  if (errors.some((line) => /\b401\b/.test(line))) {
    return {
      what: `${source} returns 401 because it requires a subscription`,
      next: 'add a subscription key; or, on Proxmox VE, write  repository: no-subscription  in services/proxmox.yaml and deploy; or add "Enabled: no" to that source',
    }
  }
  if (errors[0].startsWith('Could not get lock')) {
    const what = `apt's package lists are locked: ${truncateOutput(errors[0], 200)}`
    return { what, next: 'wait for the other apt process to finish' }
  }
  // Strip credentials, because a URL may contain a password.
  const what = `${source} cannot be read: ${truncateOutput(errors[0].replaceAll(/(?<=:\/\/)[^/@\s]*@/g, ''), 300)}`
  return {
    what,
    next: 'check that the host can reach the source, or correct the source in /etc/apt',
    isUnreadable: true,
  }
}

export function listUnconfiguredPackages(log: readonly string[]): readonly string[] {
  return listPackagesAfter('E: these packages are only partly installed, and cannot be configured:', log)
}

/** The packages that packages.sh names after `marker` in a line of its log. */
function listPackagesAfter(marker: string, log: readonly string[]): readonly string[] {
  const line = log.findLast((each) => each.startsWith(marker)) ?? ''
  return line.slice(marker.length).match(/\S+/g) ?? []
}

function describeHostState(host: string, removed: readonly string[], unconfigured: readonly string[]): string {
  if (unconfigured.length > 0) return `apt cannot install anything on ${host}`
  if (removed.length > 0) return `quorate has removed ${removed.join(', ')} from ${host} again, so apt keeps working`
  return 'the next deployment finishes any partial installation'
}

function suggestFix(host: string, wanted: readonly string[], aptErrors: string): string {
  if (/Could not get lock|lock was locked|lock is locked/.test(aptErrors))
    return `wait for the other installation on ${host} to finish`
  if (/Failed to fetch|Could not resolve|Could not connect|Temporary failure/.test(aptErrors))
    return `${adviseOnAccess(host)}; or check that ${host} can reach its package sources`
  if (/Unable to locate package|has no installation candidate/.test(aptErrors))
    return `correct the package's name in the lab, or check that /etc/apt on ${host} lists a source that provides the package`
  if (/No space left|enough free space/.test(aptErrors)) return `give ${host} a larger disk, or free some space there`
  return wanted.length === 0
    ? `check /var/lib/quorate/packages/log on ${host}`
    : `correct the cause, or remove ${wanted.join(', ')} from the lab; to see the full error, run ${manualInstallCommand(host, wanted)}`
}

/** Advises removing only what the failed installation has added. Any other package may be Proxmox VE itself. */
export function adviseOnUnconfiguredPackages(host: string, log: readonly string[]): string {
  const names = listUnconfiguredPackages(log)
  const added = listPackagesAfter('W: not removed again:', log)
  if (names.every((name) => added.includes(name))) return `run on ${host}: apt-get remove ${names.join(' ')}`
  return `repair the packages on ${host}: run "dpkg --configure -a", and fix the first error that it reports; if a package is incomplete or lacks a dependency, run "apt-get --fix-broken --no-remove install"`
}

function adviseOnAccess(host: string): string {
  return `if the gateway, DNS server, NAT, firewall, proxy or package source of ${host} is wrong in the lab, correct it there`
}

function manualInstallCommand(host: string, wanted: readonly string[]): string {
  return `on ${host}: apt-get install ${wanted.join(' ')}`
}

/**
 * Installs the packages that a host's services need. If that is not safe, reports the reason and the command to run by
 * hand.
 */
import type { HostConfigBundle, LabRendering, PartManifest } from '../../bundle/rendering.ts'
import { packagesToInstall } from '../state/readiness.ts'
import { queryFileStatus } from '../client/inspection.ts'
import { queryAptJob, startAptJob, type AptJob, type AptJobResult } from '../client/packages.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { failed } from '../../failure.ts'
import type { DeployEventListener } from '../event.ts'
import { HostRefusedCallError } from '../call-errors.ts'
import { waitForHostJob, type HostJobContext } from '../wait-for-job.ts'
import { longJobHours, timeoutFactor } from '../../bundle/timeout-factors.ts'
import {
  adviseOnUnconfiguredPackages,
  listUnconfiguredPackages,
  packageFilesMissingError,
  packageInstallFailedError,
  packageInstallRefusedError,
} from './install-errors.ts'
import { findUnsafeAptInstallReason, parseAptSimulation } from './apt-simulation.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'

export interface AptContext extends HostJobContext {
  readonly report: DeployEventListener
}

export interface PackageInstallResult {
  readonly host: string
  /** The newly installed packages, including dependencies. */
  readonly packages: readonly string[]
  /** The units of these packages that stay stopped until a rollout step deploys their files. */
  readonly heldBack: readonly string[]
  /** What the host's other parts still need, after an installation with `onlyParts`. */
  readonly missing?: readonly string[]
  /** Names the other units that stay disabled, if the user may expect them to run. */
  readonly warning?: string
}

interface InstallOptions {
  /** The host serves nothing yet, so apt may upgrade its daemons. Those of a template are often months old. */
  readonly isUnused?: boolean
  /** Installs only what these parts need. */
  readonly onlyParts?: readonly string[] | undefined
}

/** The number of attempts if apt's plan changes between the simulation and the installation. */
const maxAttempts = 3
/** The exit code of an installation that would differ from the approved plan. */
const planChangedExitCode = 7

/**
 * Queries a host of `target` for missing packages and installs them. Can be called at any time while the run holds the
 * lease, even for a host that was created during the run. Returns null if nothing is missing or the lab leaves packages
 * to the user. Throws a FailureError if the installation fails. The host then removes what it could not configure.
 */
export async function installMissingPackages(
  tools: AptContext,
  target: LabRendering,
  host: string,
  options: InstallOptions = {},
): Promise<PackageInstallResult | null> {
  const bundle = target.hosts[host]
  if (bundle === undefined) return null
  const selected = { ...bundle, parts: bundle.parts.filter(({ id }) => options.onlyParts?.includes(id) ?? true) }
  let state = await queryMissingPackages(tools, target, selected)
  if (state.isHalfDone) {
    const finished = await finishInterruptedInstallation(tools, target, host)
    state = await queryMissingPackages(tools, target, selected)
    if (state.lacked.length === 0) return finished.installed
  }
  if (state.lacked.length === 0) return null
  const installed = await planAndInstall(tools, bundle, state.lacked, options)
  const { lacked, missing } = await queryMissingPackages(tools, target, selected)
  if (lacked.length > 0) throw packageFilesMissingError(host, lacked, missing)
  if (options.onlyParts === undefined) return installed
  return { ...installed, missing: (await queryMissingPackages(tools, target, bundle)).lacked }
}

/**
 * Configures what an earlier run has unpacked, and downloads nothing. `unconfigured` are the packages that the host can
 * neither configure nor safely remove. Throws a FailureError if the lab needs one of them.
 */
export async function finishInterruptedInstallation(
  tools: AptContext,
  target: LabRendering,
  host: string,
): Promise<{
  readonly installed: PackageInstallResult | null
  readonly unconfigured: readonly string[]
  readonly advice?: string
}> {
  const bundle = target.hosts[host]
  await waitForAptJob(tools, host)
  if (bundle === undefined || !(await queryMissingPackages(tools, target, bundle)).isHalfDone)
    return { installed: null, unconfigured: [] }
  const { exit, log, heldBack } = await runAptJob(tools, host, { action: 'install', packages: [] })
  if (exit === 0) return { installed: { host, packages: [], heldBack }, unconfigured: [] }
  const unconfigured = listUnconfiguredPackages(log)
  const needed = bundle.parts.flatMap(({ needs }) => Object.keys(needs.packages))
  if (unconfigured.length === 0 || unconfigured.some((name) => needed.includes(name)))
    throw packageInstallFailedError(host, [], log)
  return { installed: null, unconfigured, advice: adviseOnUnconfiguredPackages(host, log) }
}

async function queryMissingPackages({ session }: AptContext, target: LabRendering, { host, parts }: HostConfigBundle) {
  const paths = new Set(parts.flatMap(({ needs }) => Object.values(needs.packages)))
  const status = await queryFileStatus(session, host, { requiredPaths: [...paths] })
  const missing = status.missing.map(({ path }) => path)
  const isHalfDone = status['half-installed'] !== undefined
  return { missing, lacked: packagesToInstall({ host, missing }, target), isHalfDone }
}

async function planAndInstall(
  tools: AptContext,
  bundle: HostConfigBundle,
  wanted: readonly string[],
  { isUnused = false }: InstallOptions,
): Promise<PackageInstallResult> {
  const { host } = bundle
  for (let attemptsLeft = maxAttempts; ; attemptsLeft -= 1) {
    const planned = await runAptJob(tools, host, { action: 'plan', packages: wanted })
    if (planned.exit !== 0) throw packageInstallFailedError(host, wanted, planned.log)
    const simulation = parseAptSimulation(planned.plan)
    const affected = isUnused ? { ...planned, running: [] } : planned
    const objection = findUnsafeAptInstallReason(simulation, wanted, affected, replacedPackages(bundle, wanted))
    if (objection !== null) throw packageInstallRefusedError(host, wanted, objection, planned.room)
    const job: AptJob = { action: 'install', packages: wanted, ...managedUnitsAndPaths(bundle) }
    const result = await runAptJob(tools, host, job)
    if (result.exit === 0) {
      const warning = describeDisabledUnits(bundle, wanted, result.log)
      return { host, packages: simulation.installed, heldBack: result.heldBack, ...(warning !== null && { warning }) }
    }
    if (result.exit !== planChangedExitCode || attemptsLeft <= 1)
      throw packageInstallFailedError(host, wanted, result.log)
  }
}

/** The user of an item without actions may expect its daemon to start, as it does after "apt install". */
function describeDisabledUnits(
  { host, parts }: HostConfigBundle,
  wanted: readonly string[],
  log: readonly string[],
): string | null {
  const units = log.flatMap((line) => /^left-disabled (\S+)$/.exec(line)?.[1] ?? [])
  const items = parts.filter(({ id, needs }) => isCustomPart(id) && wanted.some((name) => name in needs.packages))
  if (units.length === 0 || items.every(({ files }) => files.some(({ onChange }) => onChange.acts.length > 0)))
    return null

  const actions = `onChange: [{ unit: ${units[0]}, do: enable }, { unit: ${units[0]}, do: start }]`
  return `the new packages on ${host} have units that stay disabled (${units.join(', ')}); to run one, give its item ${actions}`
}

/** Returns the old packages that the requested packages replace. */
function replacedPackages({ parts }: HostConfigBundle, wanted: readonly string[]): readonly string[] {
  const isWanted = ({ needs }: PartManifest) => Object.keys(needs.packages).some((name) => wanted.includes(name))
  return parts.filter(isWanted).flatMap(({ needs }) => needs.replaces ?? [])
}

/**
 * Returns the units and files that the lab manages and that a package may also ship. Instances of template units are
 * skipped, because no package knows about them.
 */
function managedUnitsAndPaths({ parts }: HostConfigBundle): Pick<AptJob, 'startAtOnce' | 'units' | 'paths'> {
  const actions = parts
    // A replacement package must take over from the old one immediately, so its units are allowed to start during the
    // installation.
    .filter(({ needs }) => needs.replaces === undefined)
    .flatMap((part) => [part.onRemove, ...part.files.map(({ onChange }) => onChange)].flatMap((effect) => effect.acts))
  const units = actions.flatMap((action) => ('unit' in action && !action.unit.includes('@') ? [action.unit] : []))
  const files = parts.flatMap((part) => part.files).filter(({ store, own }) => store === 'disk' && own === undefined)
  const starting = parts.flatMap(({ needs }) => (needs.replaces === undefined ? [] : Object.keys(needs.packages)))
  return { startAtOnce: starting, units: unique(units), paths: unique(files.map(({ path }) => path)) }
}

export interface FinishedAptJob extends AptJobResult {
  readonly log: readonly string[]
}

const maxLogLines = 200
const stillRunning = 'apt continues in the background; no file was changed on any host'

/**
 * Starts the job in its own systemd unit and waits for it to end. Reports apt's output only if the job fails. Throws a
 * FailureError if it does not end, or the host stops responding.
 */
export async function runAptJob(tools: AptContext, host: string, job: AptJob): Promise<FinishedAptJob> {
  const say = (detail: string) => tools.report({ kind: 'installing', host, detail })
  const names = job.packages.join(', ') || 'the packages of an earlier run'
  if (job.action === 'install') say(`installing ${names}`)
  const start = () => startAptJob(tools.session, host, job)
  await start().catch(async (error: unknown) => {
    if (!(error instanceof HostRefusedCallError) || error.reason !== 'busy') throw error
    // Wait for the job of a killed run to end first.
    await waitForAptJob(tools, host)
    await start()
  })
  const finished = await waitForAptJob(tools, host)
  if (finished.exit !== 0) for (const line of finished.log.filter(isWorthReporting).slice(-maxLogLines)) say(line)
  else if (job.action === 'install') say(`installed ${names}`)
  return finished
}

/** Waits for the host's current apt job to end, even if another run started it. */
export async function waitForAptJob(tools: AptContext, host: string): Promise<FinishedAptJob> {
  const { session, report } = tools
  const log: string[] = []
  const readNewLines = async (): Promise<{ readonly result: AptJobResult | null }> => {
    const status = await queryAptJob(session, host, { skipLines: log.length })
    const newLines = completeLines(status.log, status.result !== null)
    log.push(...newLines)
    for (const detail of newLines.filter(isWaitNotice)) report({ kind: 'installing', host, detail })
    // A long log arrives in chunks.
    return status.result !== null && newLines.length > 0 ? await readNewLines() : status
  }
  const hours = longJobHours * timeoutFactor(session, host)
  const { result } = await waitForHostJob(tools, {
    host,
    activity: 'install packages',
    query: readNewLines,
    isRunning: (status) => status.result === null,
    limitMs: hours * 3_600_000,
    ifUnreachable: {
      code: 'host-unreachable',
      now: stillRunning,
      next: `check that ${host} is reachable and deploy again; quorate first finishes the interrupted job`,
    },
  })
  if (result === null)
    throw failed('command-timeout', host, {
      what: `apt has been running on ${host} for ${hours} hours`,
      now: stillRunning,
      next: `check /var/lib/quorate/packages/log and "systemctl status quorate-packages" on ${host}, end the process that hangs, and deploy again`,
    })
  return { ...result, log }
}

/** Drops the last line while it may still be incomplete. */
function completeLines(output: string, isFinished: boolean): readonly string[] {
  const lines = output.split('\n')
  const last = lines.pop() ?? ''
  return isFinished && last !== '' && lines.length === 0 ? [last] : lines
}

/** packages.sh prints this while another program holds apt's locks, which explains a long wait. */
function isWaitNotice(line: string): boolean {
  return line.startsWith('waiting up to ')
}

/** Filters out the boilerplate that apt prints on every call. */
function isWorthReporting(line: string): boolean {
  return (
    line.trim() !== '' &&
    !/^(?:Reading |Building |\(Reading |Selecting |Hit:|Inst |Conf |source-file |left-disabled )/.test(line)
  )
}

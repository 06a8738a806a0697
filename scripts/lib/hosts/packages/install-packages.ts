/**
 * Installs the packages that a host's services need. If that is not safe, reports the reason and the command to run by
 * hand.
 */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { packagesToInstall } from '../state/prerequisites.ts'
import { queryFileStatus } from '../client/inspection.ts'
import type { AptJob } from '../client/packages.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  listUnconfiguredPackages,
  packageFilesMissingError,
  packageInstallFailedError,
  packageInstallRefusedError,
} from './install-errors.ts'
import { findUnsafeAptInstallReason } from './install-safety.ts'
import { parseAptSimulation } from './parse-apt-simulation.ts'
import { runAptJob, waitForAptJob, type FinishedAptJob, type AptContext } from './apt-job.ts'

export interface PackageInstallResult {
  readonly host: string
  /** The newly installed packages, including dependencies. */
  readonly packages: readonly string[]
  /** The units of these packages that stay stopped until a rollout step deploys their files. */
  readonly heldBack: readonly string[]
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
): Promise<PackageInstallResult | null> {
  const bundle = target.hosts[host]
  if (bundle === undefined) return null
  let state = await queryMissingPackages(tools, target, bundle)
  if (state.isHalfDone) {
    const finished = await finishInterruptedInstallation(tools, target, host)
    state = await queryMissingPackages(tools, target, bundle)
    if (state.lacked.length === 0) return finished.installed
  }
  if (state.lacked.length === 0) return null
  const installed = await planAndInstall(tools, bundle, state.lacked)
  const { lacked, missing } = await queryMissingPackages(tools, target, bundle)
  if (lacked.length > 0) throw packageFilesMissingError(host, lacked, missing)
  return installed
}

/**
 * Configures what an earlier run has unpacked, and downloads nothing. `unconfigured` are the packages that the host can
 * neither configure nor safely remove. Throws a FailureError if the lab needs one of them.
 */
export async function finishInterruptedInstallation(
  tools: AptContext,
  target: LabRendering,
  host: string,
): Promise<{ readonly installed: PackageInstallResult | null; readonly unconfigured: readonly string[] }> {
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
  return { installed: null, unconfigured }
}

async function queryMissingPackages({ session }: AptContext, target: LabRendering, { host, parts }: HostConfigBundle) {
  const paths = new Set(parts.flatMap(({ needs }) => Object.values(needs.packages)))
  const status = await queryFileStatus(session, host, { requiredPaths: [...paths] })
  const missing = status.missing.map(({ path }) => path)
  return {
    missing,
    lacked: packagesToInstall({ host, missing }, target),
    isHalfDone: status['half-installed'] !== undefined,
  }
}

async function planAndInstall(
  tools: AptContext,
  bundle: HostConfigBundle,
  wanted: readonly string[],
): Promise<PackageInstallResult> {
  const { host } = bundle
  for (let attemptsLeft = maxAttempts; ; attemptsLeft -= 1) {
    const planned = await runAptJob(tools, host, { action: 'plan', packages: wanted })
    if (planned.exit !== 0) throw packageInstallFailedError(host, wanted, planned.log)
    const simulation = parseAptSimulation(planned.plan)
    const objection = findUnsafeAptInstallReason(simulation, wanted, planned, replacedPackages(bundle, wanted))
    if (objection !== null) throw packageInstallRefusedError(host, wanted, objection)
    const result: FinishedAptJob = await runAptJob(tools, host, {
      action: 'install',
      packages: wanted,
      ...managedUnitsAndPaths(bundle),
    })
    if (result.exit === 0) return { host, packages: simulation.installed, heldBack: result.heldBack }
    if (result.exit !== planChangedExitCode || attemptsLeft <= 1)
      throw packageInstallFailedError(host, wanted, result.log)
  }
}

/** Returns the old packages that the requested packages replace. */
function replacedPackages({ parts }: HostConfigBundle, wanted: readonly string[]): readonly string[] {
  const isWanted = ({ needs }: HostConfigBundle['parts'][number]) =>
    Object.keys(needs.packages).some((name) => wanted.includes(name))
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

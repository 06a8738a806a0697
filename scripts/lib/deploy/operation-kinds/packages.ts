/** Gives the hosts their package sources and packages, and holds back new units until they have their files. */
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { estimatePackageInstall } from '../../hosts/operations/durations.ts'
import { operationId } from '../../hosts/operations/operation.ts'
import { finishInterruptedInstallation, installMissingPackages } from '../../hosts/packages/install-packages.ts'
import { buildPackageInstallQueues } from '../../hosts/packages/install-queues.ts'
import type { OperationKind, DeployOperation, DeployContext, PlanInput } from '../../engine/operation-kind.ts'
import { reportWarningsOnce, type LockedRun, type DeploymentRun } from '../../engine/run.ts'
import { isDiskFull, packagesToInstall } from '../../hosts/state/readiness.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { setProxmoxRepository, updateUnitsDisabledUntilDeployed } from '../../hosts/client/packages.ts'
import { FailureError, nullForFailure } from '../../failure.ts'
import type { Step, Rollout } from '../../rollout/rollout.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { findPartsAwaitingPackages, isAptConfiguration, lacksPackages } from '../retried-work.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { findUnstartedUnits } from '../outcome.ts'
import { defineOperation, defineResumption, defineBookkeeping } from './define.ts'
import { findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import { findReconfiguredGuests, type ReconfiguredGuest } from '../reconfigured-guests.ts'
import { updateHostFacts, prepareForWrites } from './guest-space.ts'

/** Configures Proxmox's package repositories before any package is installed. */
export const aptSources: OperationKind = {
  plan(input) {
    const retries = planPackageRetries(input)
    return [...input.facts.values()].flatMap(({ host, repositoryFiles: files }) => {
      const repository = input.run.target.repositories?.[host]
      if (files === undefined || repository === undefined || !isSelectedByOnly(input.run, host)) return []
      const done = `switched to the ${repository} repositories`
      const isRetried = retries.has(host)
      return defineOperation('apt-sources', host, {
        title: `switch to the ${repository} repositories (${files.join(', ')})`,
        done,
        hosts: [host],
        when: 'before-rollout',
        needsFreshFacts: true,
        supersedesReview: isRetried,
        duration: typicalTime('hostCommands'),
        async run({ run }) {
          const result = await awaitFirstAttempt(run, setProxmoxRepository(run.session, host, repository), isRetried)
          if (result === undefined) run.report({ kind: 'installing', host, detail: `${done} (${files.join(', ')})` })
          return result
        },
      })
    })
  },
}

/** Installs missing packages before the first step, in rollout order. Hosts that share a group go one after another. */
export const packages: OperationKind = {
  // The files of an interrupted installation could be mistaken for unmanaged ones.
  resume({ run, facts }) {
    const interrupted = [...facts.values()]
      .filter((fact) => fact.halfInstalled === true && !isDiskFull(fact))
      .map(({ host }) => host)
    return queueSelectedHosts(run, interrupted).map(({ host, queue }) =>
      defineResumption('resume-packages', host, {
        title: 'finish an interrupted package installation',
        done: 'finished an interrupted package installation',
        notDone: 'package installation not finished',
        hosts: [host],
        queue,
        mayResolve: ['unmanaged-files'],
        duration: estimatePackageInstall(host),
        run: (context) => finishInstallation(context.run, host),
      }),
    )
  },

  plan(input) {
    const { run, facts, state, earlier } = input
    const missing = new Map([...facts].map(([host, fact]) => [host, packagesToInstall(fact, run.target).join(', ')]))
    const retries = planPackageRetries(input)
    const postponed = findGuestsAwaitingSettings(input)
    const hosts = [...facts.keys()].filter((host) => missing.get(host) !== '' && !postponed.has(host))
    return queueSelectedHosts(run, hosts, state?.rollout).map(({ host, queue }) =>
      defineOperation('packages', host, {
        title: `install ${missing.get(host)}`,
        done: `installed ${missing.get(host)}`,
        notDone: `${missing.get(host)} not installed`,
        hosts: [host],
        when: 'before-rollout',
        needs: earlier.filter(({ kind, subject }) => kind === 'apt-sources' && subject === host).map(operationId),
        queue,
        needsFreshFacts: true,
        // If it succeeds, the steps return to their usual order.
        supersedesReview: retries.has(host),
        unchecked: 'what apt would change, and whether the packages bring files that the lab has too',
        duration: estimatePackageInstall(host),
        run: (context) => awaitFirstAttempt(context.run, install(context.run, facts, host), retries.has(host)),
      }),
    )
  },
}

/** Installs a guest's packages once it has its new disks and other settings. */
export const packagesAfterSettings: OperationKind = {
  plan(input) {
    const { run, facts, state } = input
    const guests = findGuestsAwaitingSettings(input)
    if (guests.size === 0) return []

    const retries = planPackageRetries(input)
    return queueSelectedHosts(run, [...guests.keys()], state?.rollout).map(({ host, queue }) => {
      const names = packagesToInstall(facts.get(host)!, run.target).join(', ')
      const steps = guests.get(host)!.later.map(({ id }) => id)
      return defineOperation('packages', host, {
        title: `install ${names}`,
        done: `installed ${names}`,
        notDone: `${names} not installed`,
        hosts: [host],
        ...(steps.length === 0 ? { when: 'after-rollout' } : { when: 'before-step', steps }),
        queue,
        unchecked: 'what apt would change, and whether the packages bring files that the lab has too',
        duration: estimatePackageInstall(host),
        async run(context) {
          const { halfInstalled } = await prepareForWrites(context, host)
          if (halfInstalled === true) await finishInstallation(context.run, host)

          const result = await awaitFirstAttempt(context.run, install(context.run, facts, host), retries.has(host))
          if (result === 'nothing-to-do' && halfInstalled !== true) return result
          return await inspectAfterInstallation(context, host)
        },
      })
    })
  },
}

/** Leaves out the guests that need a missing package earlier: for a step, a running service or the quorum device. */
function findGuestsAwaitingSettings({ run, facts, state }: PlanInput): ReadonlyMap<string, ReconfiguredGuest> {
  const awaiting = [...findReconfiguredGuests(state)].filter(([host, { earlier }]) => {
    const fact = facts.get(host)!
    if (packagesToInstall(fact, run.target).length === 0 || run.target.quorumDevice?.host === host) return false

    const earlierParts = earlier.flatMap(({ part }) => findBundlePart(run.target.hosts[host], part) ?? [])
    return ![...earlierParts, ...(fact.manifest?.parts ?? [])].some((part) => lacksPackages(fact, part))
  })
  return new Map(awaiting)
}

function queueSelectedHosts(run: DeploymentRun, hosts: string[], rollout?: Rollout): { host: string; queue: string }[] {
  const selected = hosts.filter((host) => isSelectedByOnly(run, host))
  const queues = buildPackageInstallQueues(selected, run.target, rollout ?? { waves: [] })
  return queues.flatMap((queue) => queue.map((host) => ({ host, queue: `packages of ${queue[0]}` })))
}

async function finishInstallation(run: LockedRun, host: string): Promise<'nothing-to-do' | void> {
  const { installed, unconfigured, advice } = await finishInterruptedInstallation(run, run.target, host)
  if (advice !== undefined)
    reportWarningsOnce(run, [
      `apt cannot install anything on ${host}, because it cannot configure ${unconfigured.join(', ')}; ${advice}`,
    ])
  if (installed === null) return 'nothing-to-do'
  run.progress.installed.push(installed)
}

async function install(
  run: LockedRun,
  facts: LabFacts,
  host: string,
  onlyParts?: readonly string[],
): Promise<'nothing-to-do' | void> {
  const isUnused = isUnusedGuest({ facts, target: run.target }, host)
  const installed = await installMissingPackages(run, run.target, host, { isUnused, onlyParts })
  if (installed === null) return 'nothing-to-do'
  run.progress.installed.push(installed)
}

/** Whether quorate has created the guest, and has deployed no file to it yet. An imported guest may run anything. */
export function isUnusedGuest({ facts, target }: Pick<RolloutState, 'facts' | 'target'>, host: string): boolean {
  const vmid = target.guests?.[host]?.vmid
  const fact = facts.get(host)
  if (vmid === undefined || fact === undefined || fact.managed.length > 0) return false

  const creations = [...facts.values()].flatMap(({ guests = [] }) => guests)
  return fact.isUncreated === true || creations.some((each) => each.vmid === vmid && each.wasCreatedHere === true)
}

/**
 * The second attempt to switch a host's package sources and install its packages. It follows the steps that may correct
 * what made the first attempt fail, and precedes the steps that need the packages.
 */
export const packageRetries: OperationKind = {
  plan: (input) =>
    [...planPackageRetries(input)].flatMap(([host, { early, steps }]) => {
      const common = { queue: 'retried packages', duration: estimatePackageInstall(host) }
      const retry = defineOperation('retry-packages', host, {
        title: 'install its packages, if the first attempt fails',
        done: 'installed its packages at the second attempt',
        ...(steps.length === 0 ? { when: 'after-rollout' } : { when: 'before-step', steps }),
        ...common,
        run: (context) => retryInstallation(context, host),
      })
      if (early.length === 0) return [retry]

      const parts = unique(early.map(({ part }) => part))
      const partial = defineOperation('early-packages', host, {
        title: `install only the packages of ${parts.join(', ')}, if the first attempt fails`,
        done: `installed the packages of ${parts.join(', ')}`,
        when: 'before-step',
        steps: early.map(({ id }) => id),
        ...common,
        run: (context) => retryInstallation(context, host, parts),
      })
      return [partial, retry]
    }),
}

interface PackageRetry {
  /** The steps that wait for the second attempt. */
  readonly steps: readonly number[]
  /** The steps that need packages, but precede the change of apt's configuration, as the firewall's does. */
  readonly early: readonly Step[]
}

/** A host has no second attempt unless a step runs between the two. */
export function planPackageRetries({ run, facts, state }: PlanInput): ReadonlyMap<string, PackageRetry> {
  const retries = new Map<string, PackageRetry>()
  const waves = state?.rollout.waves ?? []
  if (waves.length === 0) return retries

  for (const [host, parts] of findPartsAwaitingPackages(run, facts, listPlannedChanges({ waves }))) {
    const writesToHost = ({ writes }: Step) => writes.some((write) => write.host === host)
    const waits = (step: Step) => writesToHost(step) && parts.includes(step.part)
    const configuresApt = ({ writes }: Step) =>
      writes.some((write) => write.host === host && write.changes.some(isAptConfiguration))

    const afterApt = waves.findLastIndex((wave) => wave.some(configuresApt)) + 1
    const first = waves.findIndex((wave, index) => index >= afterApt && wave.some(waits))
    const earlier = (first === -1 ? waves : waves.slice(0, first)).flat()
    // A new guest has its first attempt right before its first step.
    const isUseful = facts.get(host)?.isUncreated === true ? earlier.some(writesToHost) : earlier.length > 0
    if (!isUseful) continue

    const waiting = waves.slice(afterApt).flat().filter(waits)
    retries.set(host, { steps: waiting.map(({ id }) => id), early: earlier.filter(waits) })
  }
  return retries
}

/** Reports the failure of a first attempt instead of throwing it, if a second attempt is planned. */
export async function awaitFirstAttempt<Result>(
  { report }: DeploymentRun,
  attempt: Promise<Result>,
  isRetried: boolean,
): Promise<Result | 'nothing-to-do'> {
  const retryable = ['package-sources-failed', 'package-install-failed', 'package-plan-refused', 'host-refused']
  try {
    return await attempt
  } catch (error) {
    if (!isRetried || !(error instanceof FailureError) || !retryable.includes(error.failure.code)) throw error
    report({ kind: 'waiting', detail: `${error.failure.what}; trying again after the steps that may correct this` })
    return 'nothing-to-do'
  }
}

async function retryInstallation(
  { run, state }: DeployContext,
  host: string,
  onlyParts?: readonly string[],
): ReturnType<DeployOperation['run']> {
  const repository = run.target.repositories?.[host]
  const mustSwitch = repository !== undefined && state.facts.get(host)?.repositoryFiles !== undefined
  if (mustSwitch) await setProxmoxRepository(run.session, host, repository)
  if ((await install(run, state.facts, host, onlyParts)) === 'nothing-to-do')
    return mustSwitch ? { done: `switched to the ${repository} repositories`, hosts: [host] } : 'nothing-to-do'
  return await inspectAfterInstallation({ run, state }, host)
}

async function inspectAfterInstallation(context: DeployContext, host: string): ReturnType<DeployOperation['run']> {
  const fresh = await prepareForWrites(context, host)
  return { hosts: [host], update: (current) => updateHostFacts(current, fresh) }
}

/**
 * The systemd units of a new package are held back (kept disabled) until their files are deployed. At the end of a run,
 * this removes the units that a step has started from the host's list of held-back units.
 */
export const heldBackUnits: OperationKind = {
  plan({ state, hasWork }) {
    if (state === null || !hasWork) return []
    const record = defineBookkeeping('held-back-units', 'all hosts', {
      title: 'record which units of new packages have been started',
      done: 'recorded which units of new packages have been started',
      when: 'after-rollout',
      run: ({ run }) => reconcileNewlyInstalledUnits(run, state),
    })
    return [record]
  },
  planCleanup({ run, state }) {
    if (listHostsWithHeldBackUnits(run, state).length === 0) return []
    const holdBack = defineBookkeeping('hold-back-units', 'all hosts', {
      title: 'disable the units of new packages whose steps were rolled back',
      done: 'disabled the units of new packages whose steps were rolled back',
      when: 'after-rollback',
      run: () => reconcileNewlyInstalledUnits(run, state),
    })
    return [holdBack]
  },
}

/**
 * Stops and disables newly installed units again if their steps were rolled back, because a rollback may leave a unit
 * running. An unreachable host keeps its list of held-back units for the next run.
 */
async function reconcileNewlyInstalledUnits(
  run: DeploymentRun,
  state: RolloutState,
): ReturnType<DeployOperation['run']> {
  const warnings = run.progress.installed.flatMap(({ warning }) => warning ?? [])
  reportWarningsOnce(run, warnings)

  const hosts = listHostsWithHeldBackUnits(run, state)
  const haveChanged = await mapConcurrently(hosts, async (host) => {
    const units = run.progress.installed.filter((entry) => entry.host === host).flatMap(({ heldBack }) => heldBack)
    const disable = findUnstartedUnits(run.progress, host, units)
    return await updateUnitsDisabledUntilDeployed(run.session, host, { disable }).catch(nullForFailure)
  })
  if (haveChanged.includes(null)) return 'tolerated-failure'
  return haveChanged.includes(true) ? {} : 'nothing-to-do'
}

/** Includes `progress.installed`, because guests created by this run did not exist at the inspection. */
function listHostsWithHeldBackUnits({ progress }: DeploymentRun, { facts }: RolloutState): readonly string[] {
  const all = [...facts.values(), ...progress.installed]
  return unique(all.flatMap(({ host, heldBack = [] }) => (heldBack.length > 0 ? [host] : [])))
}

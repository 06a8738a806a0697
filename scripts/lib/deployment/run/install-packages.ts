/**
 * Installs missing packages before the first step, in rollout order. Hosts that share a group are handled one after
 * another.
 */
import pLimit from 'p-limit'
import type { LabRendering } from '../../bundle/rendering.ts'
import { findConnectedComponents } from '../../rollout/connected-components.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import { installMissingPackages } from '../packages/install-packages.ts'
import type { DeployRequest } from '../request.ts'
import type { HostFacts } from '../state/facts.ts'
import { packagesToInstall } from '../state/needs.ts'
import { maxConcurrentHosts } from '../state/survey.ts'
import { loadOrGenerateHostKeyPairs } from '../step/files/generated-keys.ts'
import { planDeployment } from './plan-deployment.ts'
import { findAptRepositoryChanges, applyAptRepositoryChanges } from './apt-repositories.ts'
import type { LockedDeploymentRun } from './run.ts'

/** The hosts of this run that are missing packages or have an interrupted installation. */
export function findHostsNeedingPackages(
  facts: ReadonlyMap<string, HostFacts>,
  request: Pick<DeployRequest, 'target' | 'only'>,
): readonly string[] {
  return [...facts.values()]
    .filter(({ host }) => isHostSelectedByOnlyOption(request, host))
    .filter((fact) => fact.halfInstalled === true || packagesToInstall(fact, request.target).length > 0)
    .map(({ host }) => host)
}

/**
 * Installs the missing packages and returns the hosts' updated facts. Throws a FailureError if the run must not
 * continue. The rollout is checked first, so that a refusal comes before anything new is installed.
 */
export async function installPackagesBeforeRollout(run: LockedDeploymentRun): Promise<ReadonlyMap<string, HostFacts>> {
  const install = async (hosts: readonly string[], rollout: Pick<Rollout, 'waves'>) => {
    await installInQueues(run, buildPackageInstallQueues(hosts, run.target, rollout))
    return run.inspectHosts()
  }
  // Interrupted installations are finished first, because their files could be mistaken for unmanaged ones.
  const interrupted = findHostsNeedingPackages(run.facts, run).filter(
    (host) => run.facts.get(host)?.halfInstalled === true,
  )
  const facts = interrupted.length === 0 ? run.facts : await install(interrupted, { waves: [] })
  const needingPackages = findHostsNeedingPackages(facts, run)
  const repositories = findAptRepositoryChanges(facts, run)
  if (needingPackages.length + repositories.length === 0) return facts
  const { rollout } = await planDeployment(await loadOrGenerateHostKeyPairs({ ...run, apply: false }, facts), facts)
  // The rollout is planned again with the files that the packages installed.
  run.progress.rollout = null
  await applyAptRepositoryChanges(run, repositories)
  return install(needingPackages, rollout)
}

/** No further installation starts after the first failure. */
async function installInQueues(run: LockedDeploymentRun, queues: readonly (readonly string[])[]): Promise<void> {
  const limit = pLimit(maxConcurrentHosts)
  let failed = false
  const installOne = async (host: string) => {
    if (failed) return
    try {
      const installed = await installMissingPackages(run, run.target, host)
      if (installed !== null) run.progress.installed.push(installed)
    } catch (error) {
      failed = true
      throw error
    }
  }
  await mapConcurrently(queues, (hosts) =>
    limit(async () => {
      for (const host of hosts) await installOne(host)
    }),
  )
}

/** Splits the hosts into queues that may run concurrently. The hosts within a queue run one after another. */
export function buildPackageInstallQueues(
  hosts: readonly string[],
  { hosts: bundles }: Pick<LabRendering, 'hosts'>,
  { waves }: Pick<Rollout, 'waves'>,
): readonly (readonly string[])[] {
  const written = waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host))
  const position = (host: string) => (written.includes(host) ? written.indexOf(host) : written.length)
  const inOrder = hosts.toSorted((a, b) => position(a) - position(b))
  const groups = hosts.flatMap((host) => bundles[host]?.groups ?? [])
  const queueHead = findConnectedComponents(
    inOrder,
    groups.map(({ members }) => members.map((member) => member.host)),
  )
  return inOrder
    .filter((host) => queueHead(host) === host)
    .map((head) => inOrder.filter((host) => queueHead(host) === head))
}

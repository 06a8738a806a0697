/** Builds the package section of a run's outcome. Pure. */
import type { Rollout } from '../rollout/rollout.ts'
import { isHostSelectedByOnlyOption } from '../hosts/host-selection.ts'
import type { DeployOutcome, HostPackageInstallOutcome } from '../engine/outcome.ts'
import { packagesToInstall } from '../hosts/state/readiness.ts'
import type { DeploymentRunProgress, DeploymentOutcomeInput } from '../engine/run.ts'

/** Lists the packages installed on each host, and the missing packages of hosts where nothing was installed. */
export function buildPackageInstallOutcome(run: DeploymentOutcomeInput): Pick<DeployOutcome, 'packages'> {
  const { target, progress } = run
  // A run may first finish an earlier installation on the same host.
  const latest = new Map(progress.installed.map((result) => [result.host, result]))
  const missing = [...progress.facts.values()].flatMap((facts): readonly HostPackageInstallOutcome[] => {
    const packages = packagesToInstall(facts, target)
    const isInstalled = (latest.get(facts.host)?.packages ?? []).length > 0
    return packages.length === 0 || !isHostSelectedByOnlyOption(run, facts.host) || isInstalled
      ? []
      : [{ host: facts.host, state: 'lacking', packages }]
  })
  for (const { host } of missing) latest.delete(host)
  const installed = [...latest.values()].map(({ host, packages, heldBack }): HostPackageInstallOutcome => {
    const off = findUnitsNotStartedByRollout(host, heldBack, progress)
    return { host, state: 'installed', packages, ...(off.length === 0 ? {} : { off }) }
  })
  const all = [...missing, ...installed].toSorted((a, b) => (a.host < b.host ? -1 : 1))
  return all.length === 0 ? {} : { packages: all }
}

/**
 * Returns the units that the rollout has not started on the host. Only steps that were confirmed and not rolled back
 * count.
 */
export function findUnitsNotStartedByRollout(
  host: string,
  units: readonly string[],
  {
    rollout,
    stepResults,
    rollbackResults,
  }: { readonly rollout: Rollout | null } & Pick<DeploymentRunProgress, 'stepResults' | 'rollbackResults'>,
): readonly string[] {
  const done = (rollout?.waves.flat() ?? []).filter(
    ({ id }) => stepResults.get(id)?.kind === 'confirmed' && rollbackResults.get(id) !== 'reverted',
  )
  const actions = done.flatMap(({ writes }) =>
    writes.filter((write) => write.host === host).flatMap((write) => write.acts),
  )
  const started = actions.flatMap((action) =>
    'unit' in action && !['stop', 'disable'].includes(action.do) ? [action.unit] : [],
  )
  return units.filter((unit) => !started.includes(unit))
}

/** Builds the package section of a run's outcome. Pure. */
import { type Failure, nothingChanged } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { isSelectedByOnly } from '../host-selection.ts'
import type { DeployOutcome, PackagesOutcome } from '../outcome.ts'
import { packagesToInstall } from '../state/needs.ts'
import type { RunProgress } from './run.ts'
import type { OutcomeInput } from './outcome.ts'

/** Lists the packages installed on each host, and the missing packages of hosts where nothing was installed. */
export function buildPackagesOutcome(run: OutcomeInput): Pick<DeployOutcome, 'packages'> {
  const { target, progress } = run
  const installedHosts = new Set(progress.installed.map(({ host }) => host))
  const missing = [...progress.facts.values()].flatMap((facts): readonly PackagesOutcome[] => {
    const packages = packagesToInstall(facts, target)
    return packages.length === 0 || !isSelectedByOnly(run, facts.host) || installedHosts.has(facts.host)
      ? []
      : [{ host: facts.host, state: 'lacking', packages }]
  })
  const installed = progress.installed.map(({ host, packages, heldBack }): PackagesOutcome => {
    const off = findUnstartedUnits(host, heldBack, progress)
    return { host, state: 'installed', packages, ...(off.length === 0 ? {} : { off }) }
  })
  const all = [...missing, ...installed].toSorted((a, b) => (a.host < b.host ? -1 : 1))
  return all.length === 0 ? {} : { packages: all }
}

/** Returns the units that were not started on the host by a step that is confirmed and not rolled back. */
export function findUnstartedUnits(
  host: string,
  units: readonly string[],
  {
    rollout,
    stepResults,
    rollbackResults,
  }: { readonly rollout: Rollout | null } & Pick<RunProgress, 'stepResults' | 'rollbackResults'>,
): readonly string[] {
  const done = (rollout?.waves.flat() ?? []).filter(
    ({ id }) => stepResults.get(id)?.kind === 'confirmed' && rollbackResults.get(id) !== 'reverted',
  )
  const acts = done.flatMap(({ writes }) =>
    writes.filter((write) => write.host === host).flatMap((write) => write.acts),
  )
  const started = acts.flatMap((act) => ('unit' in act && !['stop', 'disable'].includes(act.do) ? [act.unit] : []))
  return units.filter((unit) => !started.includes(unit))
}

/**
 * Corrects the message of a failure that occurred after packages were installed, because the hosts have then been
 * changed.
 */
export function mentionInstalledPackages(failure: Failure, { installed }: Pick<RunProgress, 'installed'>): Failure {
  if (installed.length === 0) return failure
  const names = installed
    .map(({ host }) => host)
    .toSorted()
    .join(', ')
  const now = failure.now.replace(nothingChanged, 'no managed file was changed on any host')
  return { ...failure, now: `${now}; packages were installed on ${names} and remain installed` }
}

/**
 * At the end of a run, updates the list of units that were held back when their package was installed. Those that a
 * step has started become ordinary units.
 */
import { FailureError } from '../../failure.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { findUnstartedUnits } from './packages-outcome.ts'
import type { DeploymentRun } from './run.ts'
import { updateHeldBackUnits } from '../host/client/packages.ts'

/**
 * Units that this run installed and whose steps were rolled back are stopped and disabled again, because a service may
 * leave its unit running. An unreachable host keeps its list for the next run.
 */
export async function releaseHeldBackUnits(
  { session, progress }: DeploymentRun,
  { facts }: RolloutState,
): Promise<void> {
  // Includes `progress.installed`, because guests created by this run did not exist at the inspection.
  const withHeldBack = [...facts.values(), ...progress.installed].filter(({ heldBack = [] }) => heldBack.length > 0)
  await mapConcurrently([...new Set(withHeldBack.map(({ host }) => host))], async (host) => {
    const installedUnits = progress.installed.flatMap((entry) => (entry.host === host ? entry.heldBack : []))
    const disable = findUnstartedUnits(host, installedUnits, progress)
    await updateHeldBackUnits(session, host, { disable }).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
    })
  })
}

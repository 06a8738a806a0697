/**
 * The systemd units of a new package are held back (kept disabled) until their files are deployed. At the end of a run,
 * this removes the units that a step has started from the host's list of held-back units.
 */
import { nullForFailure } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { findUnitsNotStartedByRollout } from '../packages-outcome.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { updateUnitsDisabledUntilDeployed } from '../../hosts/client/packages.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export const heldBackUnits: OperationKind = {
  plan({ state, hasWork }) {
    if (state === null || !hasWork) return []
    return [
      {
        kind: 'held-back-units',
        subject: 'all hosts',
        title: 'record which units of new packages have been started',
        done: 'recorded which units of new packages have been started',
        hosts: [],
        when: 'after-rollout',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        run: async ({ run }) => ((await reconcileNewlyInstalledUnits(run, state)) ? undefined : 'nothing-to-do'),
      },
    ]
  },
  planCleanup({ run, state }) {
    if (listHostsWithHeldBackUnits(run, state).length === 0) return []
    return [
      {
        kind: 'hold-back-units',
        subject: 'all hosts',
        title: 'disable the units of new packages whose steps were rolled back',
        done: 'disabled the units of new packages whose steps were rolled back',
        hosts: [],
        when: 'after-rollback',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        run: async () => void (await reconcileNewlyInstalledUnits(run, state)),
      },
    ]
  },
}

/**
 * Stops and disables newly installed units again if their steps were rolled back, because a rollback may leave a unit
 * running. An unreachable host keeps its list of held-back units for the next run. Returns whether any host has such a
 * list.
 */
async function reconcileNewlyInstalledUnits(
  { session, progress }: Pick<DeploymentRun, 'session' | 'progress'>,
  state: RolloutState,
): Promise<boolean> {
  const hosts = listHostsWithHeldBackUnits({ progress }, state)
  await mapConcurrently(hosts, async (host) => {
    const installedUnits = progress.installed.flatMap((entry) => (entry.host === host ? entry.heldBack : []))
    const disable = findUnitsNotStartedByRollout(host, installedUnits, progress)
    await updateUnitsDisabledUntilDeployed(session, host, { disable }).catch(nullForFailure)
  })
  return hosts.length > 0
}

/** Includes `progress.installed`, because guests created by this run did not exist at the inspection. */
function listHostsWithHeldBackUnits(
  { progress }: Pick<DeploymentRun, 'progress'>,
  { facts }: RolloutState,
): readonly string[] {
  const all = [...facts.values(), ...progress.installed]
  return unique(all.flatMap(({ host, heldBack = [] }) => (heldBack.length > 0 ? [host] : [])))
}

/** Lists where a guest differs from its file although no step would change that. `deploy`, `drift` and `status` show it. Pure. */
import type { LabRendering } from '../../../bundle/rendering.ts'
import { findBundleFile } from '../../../hosts/state/bundle-lookup.ts'
import type { LabFacts } from '../../../hosts/state/facts.ts'
import { listGuestHardwareStates } from '../hardware-state.ts'
import { describeFixedSettings } from './fixed-settings.ts'
import { describeLeftoverSettings } from './leftover-settings.ts'
import type { GuestDifference } from './difference.ts'
import { describeUnfinishedResizes } from './unfinished-resizes.ts'

export interface UnappliedSetting extends GuestDifference {
  readonly guest: string
  /** The node that manages the guest's configuration, and its path there. */
  readonly host: string
  readonly path: string
}

/** `drift` leaves out the guests that were never deployed, and `deploy` the resizes, which it tries to finish. */
export function listUnappliedSettings(
  facts: LabFacts,
  lab: LabRendering,
  command: 'deploy' | 'drift',
): readonly UnappliedSetting[] {
  // Its guests are substitutes.
  if (lab.isRehearsal === true) return []

  const found: UnappliedSetting[] = []
  for (const guest of listGuestHardwareStates(facts, lab)) {
    const { name, host, path } = guest
    const plan = lab.guests?.[name]
    if (plan === undefined || guest.isUnfinished || (command === 'drift' && guest.deployed.size === 0)) continue

    const isDeployedThere = findBundleFile(facts.get(plan.node)?.manifest ?? undefined, path) !== null
    const differences = [
      ...describeFixedSettings(guest, plan, { isMigrating: guest.node !== plan.node && !isDeployedThere }),
      ...describeLeftoverSettings(guest, plan),
      ...(command === 'drift' ? describeUnfinishedResizes(guest) : []),
    ]
    for (const difference of differences) found.push({ guest: name, host, path, ...difference })
  }
  return found
}

/** Starts the shutdown on battery with Network UPS Tools (NUT). The shutdown itself is in shared/power/. */
import { filesAndUnitsRollback, type Renderer } from '../renderer.ts'
import { findBatteryTimeProblems } from './battery-time.ts'
import { describeUpsEffects } from './effects.ts'
import { upsNetworkFlows } from './flows.ts'
import { renderUpsParts } from './parts.ts'
import { validateUpsService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { upsSettingsByHost, type UpsSettings } from './settings.ts'

export const ups: Renderer<UpsSettings> = {
  service: 'ups',
  version: 1,
  schema,
  needsGuestOrder: true,
  // A node with an outdated password still reads the status, for which upsd needs no login.
  hasIndependentSecrets: true,
  problems: validateUpsService,
  flowProblems: findBatteryTimeProblems,
  flows: upsNetworkFlows,
  settings: upsSettingsByHost,
  parts: renderUpsParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  effects: describeUpsEffects,
}

/** Makes the nodes send alerts to the targets under "notify" in lab.yaml. The program that they run is in agent/. */
import { filesAndUnitsRollback, type Renderer } from '../renderer.ts'
import { describeNotifyEdits } from './edits.ts'
import { notifyExchangeFlows } from './exchange.ts'
import { renderNotifyParts } from './parts.ts'
import { validateNotifyTargets } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { notifySettingsByHost, type NotifySettings } from './settings.ts'

export const notify: Renderer<NotifySettings> = {
  service: 'notify',
  version: 1,
  schema,
  isDefinedInLabFile: true,
  hasIndependentSecrets: true,
  problems: validateNotifyTargets,
  flows: notifyExchangeFlows,
  settings: notifySettingsByHost,
  parts: renderNotifyParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  edits: describeNotifyEdits,
  rollback: filesAndUnitsRollback,
}

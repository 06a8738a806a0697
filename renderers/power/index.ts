/** Prepares the nodes for `quorate shutdown`. The program that they run is in shared/power/. */
import {
  filesAndUnitsRollback,
  listNodes,
  selectHosts,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
  type Renderer,
} from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { findSwitchOnText, powerSettingsByHost, type PowerSettings } from '../shared/power/power-settings.ts'
import { renderPowerParts } from '../shared/power/power-parts.ts'
import { inflect } from '../shared/words.ts'
import { collectFindings } from '../shared/model/findings.ts'
import schema from './schema.json' with { type: 'json' }
import type { PowerService } from './schema.ts'

export const power: Renderer<PowerSettings> = {
  service: 'power',
  version: 1,
  schema,
  needsGuestOrder: true,
  problems: validateSwitchOn,
  settings: (lab) => (serviceDefinition(lab, 'power') === null ? {} : powerSettingsByHost(lab)),
  parts: (_node, settings) => renderPowerParts('power', settings),
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
}

function validateSwitchOn(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<PowerService>(lab, 'power')
  if (service === null) return []
  const names = listNodes(lab).map(({ name }) => name)
  const selectsNode = (key: string) => selectHosts(lab, [key]).some(({ kind }) => kind === 'node')
  const unknown = Object.keys(service.switchOn).filter((key) => !selectsNode(key))
  const unlisted = names.filter((name) => findSwitchOnText(lab, name) === undefined)
  return collectFindings(serviceLabPath('power', 'switchOn'), (report) => {
    for (const key of unknown) {
      const help = formatDidYouMean(key, [...names, 'nodes'], 'node')
      report.at(key).keyError('unknown-host', `"${key}" is not a node or a group of nodes`, help)
    }
    if (unknown.length > 0 || unlisted.length === 0) return
    const message = `"quorate shutdown" will refuse, because nothing says how to switch on ${unlisted.join(', ')}`
    const entries = inflect(unlisted, 'that node', 'each of these nodes')
    report.warning('no-switch-on', message, `add an entry for ${entries}, or one for "nodes"`)
  })
}

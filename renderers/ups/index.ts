/** Starts the shutdown on battery with Network UPS Tools (NUT). The shutdown itself is in shared/power/. */
import {
  filesAndUnitsRollback,
  hostSourceAddresses,
  defineEffect,
  setDifference,
  type Renderer,
  type Flow,
  type Lab,
  type LabEffect,
} from '../renderer.ts'
import { findBatteryTimeProblems, validateUpsService } from './problems.ts'
import { renderUpsParts } from './parts.ts'
import { listNutListeners } from './listeners.ts'
import schema from './schema.json' with { type: 'json' }
import {
  upsSettingsByHost,
  listUpsClients,
  nutPort,
  upsDefinition,
  upsNetwork,
  listFedNames,
  type UpsSettings,
} from './settings.ts'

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
  unauthenticatedListeners: listNutListeners,
  settings: upsSettingsByHost,
  parts: renderUpsParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  effects: describeUpsEffects,
}

/** An existing server needs no flow, because the lab's firewall does not filter outgoing connections. */
function upsNetworkFlows(lab: Lab): readonly Flow[] {
  const service = upsDefinition(lab)
  if (service?.host === undefined) return []
  const network = upsNetwork(lab, service)
  const from = hostSourceAddresses(lab, listUpsClients(lab, service), network)
  if (from.length === 0) return []
  return [{ title: 'ups', from, network, to: [service.host], traffic: [{ protocol: 'tcp', ports: [nutPort] }] }]
}

const added = defineEffect('ups-shutdown-added', 'info', 'Enables the shutdown on battery for', 'node')
const removed = defineEffect('ups-shutdown-removed', 'unprotected', 'Disables the shutdown on battery for', 'node')
const sourceChanged = defineEffect('ups-source-changed', 'info', 'Reads the state of the UPS from', 'server')

export function describeUpsEffects(before: Lab, after: Lab): readonly LabEffect[] {
  const effects: LabEffect[] = []
  const oldSource = nameSource(before)
  const source = nameSource(after)
  if (oldSource !== undefined && source !== undefined && source !== oldSource)
    effects.push(sourceChanged(source, `The nodes ask ${source} about the UPS, instead of ${oldSource}.`))
  for (const node of setDifference(listFedNames(after), listFedNames(before)))
    effects.push(added(node, `${node} and its guests are shut down before the battery of the UPS is empty.`))
  for (const node of setDifference(listFedNames(before), listFedNames(after)))
    if (Object.hasOwn(after.hosts, node))
      effects.push(
        removed(node, `${node} and its guests are no longer shut down before the battery of the UPS is empty.`),
      )
  return effects
}

function nameSource(lab: Lab): string | undefined {
  const service = upsDefinition(lab)
  return service?.host ?? service?.server?.address
}

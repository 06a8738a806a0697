/** Describes a Ceph cluster that pveceph manages, with its groups and its flows. Renders no files. */
import type { Renderer } from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import { describeCephChange } from './effects.ts'
import { cephNetworkFlows } from './flows.ts'
import { cephAvailabilityGroups } from './groups.ts'
import { validateCephService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { cephSettingsByNode } from './settings.ts'

export const ceph: Renderer<CephSettings> = {
  service: 'ceph',
  version: 1,
  schema,
  problems: validateCephService,
  flows: cephNetworkFlows,
  settings: cephSettingsByNode,
  parts: () => [],
  groups: cephAvailabilityGroups,
  effects: describeCephChange,
  transition: () => ({ kind: 'rolling' }),
  rollback: () => ({ state: [], irreversible: [] }),
}

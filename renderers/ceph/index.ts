/** Describes a Ceph cluster that pveceph manages, with its groups and its flows. Renders no files. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, serviceDefinition, type Renderer, type Lab, type LabEffect } from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import { cephNetworkFlows, cephAvailabilityGroups, cephSettingsByNode } from './cluster.ts'
import { validateCephService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { CephService } from './schema.ts'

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

const described = defineEffect('ceph-described', 'info', 'Describes', 'service')
const unlisted = defineEffect('ceph-unmanaged', 'notice', 'Stops planning for', 'service')

/** No file changes on a host, so the review would otherwise report that the edit does nothing. */
function describeCephChange(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [before, after].map((lab) => serviceDefinition<CephService>(lab, 'ceph'))
  if (isDeepStrictEqual(old, next)) return []
  if (next === null)
    return [
      unlisted(
        'Ceph',
        'Ceph leaves the lab. It is not stopped, but plans no longer count it and no firewall opens its ports.',
      ),
    ]
  return [described('Ceph', "Plans and updates use the new description of Ceph. Ceph's own settings do not change.")]
}

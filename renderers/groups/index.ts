/** Declares groups of guests that are probed from their nodes. Renders no files. */
import { networkAttachmentId, type Group, type PerHost, type Renderer } from '../renderer.ts'
import { validateGroupsService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { guestGroupFlows, guestGroupSettingsByNode, type GuestGroupSettings } from './settings.ts'

export const groups: Renderer<GuestGroupSettings> = {
  service: 'groups',
  version: 1,
  schema,
  problems: validateGroupsService,
  flows: guestGroupFlows,
  settings: guestGroupSettingsByNode,
  parts: () => [],
  groups: listGroups,
  transition: () => ({ kind: 'rolling' }),
  rollback: () => ({ state: [], irreversible: [] }),
}

/** A port opens before its daemon has caught up with the other members. */
const soakSeconds = 30

function listGroups(all: PerHost<GuestGroupSettings>): readonly Group[] {
  return Object.entries(Object.values(all)[0] ?? {}).map(([name, { minimum, members }]) => ({
    id: `groups.${name}`,
    kind: 'pool',
    minimum,
    soakSeconds,
    members: members.map(({ guest, endpoint }) => ({
      id: `groups.${name}@${guest}`,
      host: guest,
      votes: 1,
      needs: [[networkAttachmentId(endpoint.network, guest)]],
      provides: [],
      up: [],
      endpoint,
    })),
    agree: [],
    waysOut: [`add a guest to "${name}" in services/groups.yaml, or put its guests on different nodes`],
  }))
}

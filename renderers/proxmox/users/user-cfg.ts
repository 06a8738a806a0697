/** Renders the lines of user.cfg as pve-access-control writes them (AccessControl.pm write_user_config). */
import type { Lab } from '../../renderer.ts'
import type { PveAclEntry } from '../definition-types.ts'
import { selectGuestsByNameOrTag } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  listEffectiveAccess,
  listPveTokens,
  pveRootUser,
  type PveToken,
  type PveUserDefinition,
  isExistingPveUser,
} from './accounts.ts'
import { encodePveText, expiryToSeconds } from './field-encoding.ts'

/** Each record comes before those that refer to it, because the parser drops references to unknown records. */
export function renderUserCfgLines(lab: Lab, service: ProxmoxService): readonly string[] {
  const { users = {}, groups = {}, pools = {}, roles = {} } = service
  return [
    ...Object.entries(users).flatMap(([id, user]) => userLines(id, user)),
    ...listPveTokens(service).map(tokenLine),
    ...Object.entries(groups).map(
      ([name, { members = [], comment }]) => `group:${name}:${members.join(',')}:${encodePveText(comment)}:`,
    ),
    ...Object.entries(pools).map(([name, { comment, guests = [], storage = [] }]) => {
      const vmids = selectGuestsByNameOrTag(lab, guests).map(({ guest }) => guest.vmid)
      return `pool:${name}:${encodePveText(comment)}:${vmids.join(',')}:${storage.join(',')}:`
    }),
    ...Object.entries(roles).map(([name, privileges]) => `role:${name}:${privileges.toSorted().join(',')}:`),
    ...listEffectiveAccess(service).map(accessLine),
  ]
}

/** The last field marks second factors. It is left empty, and so unmanaged. root@pam exists even without a line. */
function userLines(id: string, user: PveUserDefinition): readonly string[] {
  const texts = [user.firstName, user.lastName, user.email, user.comment].map((text) => encodePveText(text))
  if (id === pveRootUser && texts.join('') === '') return []
  const [enabled, expires] = formatState(isExistingPveUser(id, user), user.enabled, user.expires)
  return [`user:${id}:${enabled}:${expires}:${texts.join(':')}::`]
}

function tokenLine({ id, definition: { existing, expires, privilegeSeparation, comment } }: PveToken): string {
  const [separation, expiry] = formatState(existing === true, privilegeSeparation, expires)
  return `token:${id}:${expiry}:${separation}:${encodePveText(comment)}:`
}

/** An existing account keeps what the lab does not set, because an empty field is not managed. */
function formatState(
  isExisting: boolean,
  flag: boolean | undefined,
  expires: string | undefined,
): readonly (number | '')[] {
  return [
    isExisting && flag === undefined ? '' : Number(flag ?? true),
    isExisting && expires === undefined ? '' : expiryToSeconds(expires),
  ]
}

function accessLine({ path, groups = [], users = [], tokens = [], roles, propagate = true }: PveAclEntry): string {
  const principals = [...groups.map((name) => `@${name}`), ...users, ...tokens]
  return `acl:${propagate ? 1 : 0}:${path}:${principals.join(',')}:${roles.join(',')}:`
}

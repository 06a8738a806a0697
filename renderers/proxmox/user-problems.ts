import {
  warningFinding,
  errorFinding,
  keyErrorFinding,
  serviceLabPath,
  type Finding,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { selectGuestsByNameOrTag } from './guests/select-guests.ts'
import { pvePrivilegesByVersion } from './privileges.ts'
import type { ProxmoxService } from './schema.ts'
import { validatePveAccounts } from './users/account-problems.ts'

/**
 * Proxmox VE generates its built-in roles and does not read them from the file (pve-access-control 9.1,
 * AccessControl.pm create_roles).
 */
const roleAreas = ['VM', 'Sys', 'Datastore', 'SDN', 'Pool', 'Mapping', ''] as const
const builtinRoles = [
  'NoAccess',
  'Administrator',
  'PVEAuditor',
  'PVETemplateUser',
  'PVEUserAdmin',
  ...roleAreas.map((area) => `PVE${area}Admin`),
  ...['VM', 'Datastore', 'SDN', 'Pool', 'Mapping'].map((area) => `PVE${area}User`),
]
const builtinRealms = ['pve', 'pam']

export function validatePveAccessControl(lab: Lab, service: ProxmoxService): readonly Finding[] {
  return [
    ...realmProblems(service),
    ...userRealmProblems(service),
    ...validatePveAccounts(service),
    ...roleProblems(service),
    ...groupProblems(service),
    ...poolNameProblems(service),
    ...poolProblems(lab, service),
    ...aclProblems(service),
  ]
}

function realmProblems({ realms: all = {} }: ProxmoxService): readonly Finding[] {
  const defaults = Object.keys(all).filter((name) => all[name]?.default === true)
  return [
    ...Object.entries(all).flatMap(([name, { mode, bindDn }]) => {
      if (builtinRealms.includes(name)) {
        const message = `the realm "${name}" is built into Proxmox VE and cannot be redefined, because root@pam must always be able to log in`
        return [keyErrorFinding('own-realm', serviceLabPath('proxmox', 'realms', name), message, 'choose another name')]
      }
      if (mode !== 'ldap' || bindDn === undefined) return []
      const message = `the passwords of ${bindDn} and of all users who log in through "${name}" are sent unencrypted`
      return [
        warningFinding(
          'password-in-clear',
          serviceLabPath('proxmox', 'realms', name, 'mode'),
          message,
          'use ldaps, or ldap+starttls',
        ),
      ]
    }),
    ...defaults
      .slice(1)
      .map((name) =>
        errorFinding(
          'two-default-realms',
          serviceLabPath('proxmox', 'realms', name, 'default'),
          `both "${defaults[0]}" and "${name}" are set as the default realm`,
          'set "default" on only one of them',
        ),
      ),
  ]
}

function roleProblems({ roles: all = {}, version }: ProxmoxService): readonly Finding[] {
  const reservedNames = Object.keys(all)
    .filter((name) => builtinRoles.includes(name) || name.startsWith('PVE'))
    .map((name) =>
      keyErrorFinding(
        'own-role',
        serviceLabPath('proxmox', 'roles', name),
        `the name "${name}" is reserved for Proxmox VE's built-in roles, which cannot be changed`,
        'choose another name that does not start with PVE',
      ),
    )
  const unknownPrivileges = Object.entries(all).flatMap(([name, rolePrivileges]) =>
    rolePrivileges.flatMap((privilege, index) => {
      if (pvePrivilegesByVersion[version].includes(privilege)) return []
      const at = serviceLabPath('proxmox', 'roles', name, index)
      const message = `Proxmox VE ${version} has no privilege "${privilege}", and would ignore it`
      return [
        errorFinding('unknown-privilege', at, message, suggestPrivilege(privilege, pvePrivilegesByVersion[version])),
      ]
    }),
  )
  return [...reservedNames, ...unknownPrivileges]
}

/** Proxmox VE 9.0 replaced VM.Monitor with separate privileges (pve-access-control, debian/changelog). */
function suggestPrivilege(privilege: string, known: readonly string[]): string {
  if (privilege !== 'VM.Monitor') return formatDidYouMeanHelp(privilege, known, 'privilege')
  return 'remove it; for the guest agent, use VM.GuestAgent.Audit, .FileRead, .FileWrite, .FileSystemMgmt or .Unrestricted'
}

/** An existing user may belong to a realm that was also created outside the lab. */
function userRealmProblems({ users = {}, realms = {} }: ProxmoxService): readonly Finding[] {
  const ids = Object.keys(users).filter((id) => users[id]?.existing !== true || !id.includes('@'))
  return unknownRealmProblems(ids, realms, (index) => serviceLabPath('proxmox', 'users', ids[index] ?? ''))
}

function groupProblems({ groups: all = {}, realms: labRealms = {} }: ProxmoxService): readonly Finding[] {
  return Object.entries(all).flatMap(([name, { members = [] }]) =>
    unknownRealmProblems(members, labRealms, (index) => serviceLabPath('proxmox', 'groups', name, 'members', index)),
  )
}

function unknownRealmProblems(
  users: readonly string[],
  labRealms: object,
  at: (index: number) => LabPath,
): readonly Finding[] {
  const known = [...builtinRealms, ...Object.keys(labRealms)]
  return users.flatMap((user, index) => {
    const realm = user.split('@').slice(1).at(-1)
    if (realm === undefined) {
      const message = `"${user}" has no realm, which Proxmox VE requires in every user name`
      const help = `write ${known.map((realmName) => `${user}@${realmName}`).join(' or ')}`
      return [errorFinding('user-without-realm', at(index), message, help)]
    }
    if (known.includes(realm)) return []
    return [
      errorFinding(
        'unknown-realm',
        at(index),
        `the realm of ${user} does not exist`,
        formatDidYouMeanHelp(realm, known, 'realm'),
      ),
    ]
  })
}

/**
 * An invalid pool name is only a warning, because the parser still accepts it and a deployed pool keeps working
 * (pve-manager 9, API2/Pool.pm).
 */
function poolNameProblems({ pools: all = {} }: ProxmoxService): readonly Finding[] {
  return Object.keys(all)
    .filter((name) => !/^[A-Za-z]/.test(name))
    .map((name) => {
      const message = `Proxmox VE no longer creates pools whose name does not start with a letter, such as "${name}"`
      return warningFinding('pool-name', serviceLabPath('proxmox', 'pools', name), message, `rename it to pool-${name}`)
    })
}

/** A guest that is listed in several pools belongs only to the first (parse_user_config). */
function poolProblems(lab: Lab, { pools: all = {} }: ProxmoxService): readonly Finding[] {
  const poolByGuest = new Map<string, string>()
  return Object.entries(all).flatMap(([pool, { guests = [] }]) =>
    guests.flatMap((name, index) => {
      const at = serviceLabPath('proxmox', 'pools', pool, 'guests', index)
      const selected = selectGuestsByNameOrTag(lab, [name])
      if (selected.length === 0) {
        const known = Object.values(lab.hosts).flatMap((host) => (host.guest === null ? [] : [host.name, ...host.tags]))
        return [
          errorFinding(
            'unknown-guest',
            at,
            `there is no guest or guest tag "${name}"`,
            formatDidYouMeanHelp(name, known, 'guest'),
          ),
        ]
      }
      return selected.flatMap((guest) => {
        const other = poolByGuest.get(guest.name) ?? pool
        poolByGuest.set(guest.name, other)
        if (other === pool) return []
        const message = `${guest.name} is already in the pool "${other}", and Proxmox VE would ignore it in "${pool}"`
        return [errorFinding('guest-in-two-pools', at, message, 'list the guest in only one of the two pools')]
      })
    }),
  )
}

function aclProblems({
  access: all = [],
  groups: labGroups = {},
  roles: labRoles = {},
  realms: labRealms = {},
}: ProxmoxService): readonly Finding[] {
  const known = [...builtinRoles, ...Object.keys(labRoles)]
  // Groups that are synchronized from a realm end in "-REALM".
  const isKnown = (group: string) =>
    Object.hasOwn(labGroups, group) || Object.keys(labRealms).some((realm) => group.endsWith(`-${realm}`))
  return all.flatMap(({ groups: entryGroups = [], users = [], tokens = [], roles: entryRoles }, index) => {
    const at = (...path: readonly (string | number)[]) => serviceLabPath('proxmox', 'access', index, ...path)
    const emptyEntryError = errorFinding(
      'access-of-nobody',
      at(),
      'this entry does not assign its roles to any user or group',
      'add "groups", "users" or "tokens"',
    )
    return [
      ...(entryGroups.length + users.length + tokens.length === 0 ? [emptyEntryError] : []),
      ...entryRoles.flatMap((role, position) =>
        known.includes(role)
          ? []
          : [
              errorFinding(
                'unknown-role',
                at('roles', position),
                `there is no role "${role}", and Proxmox VE would ignore it`,
                formatDidYouMeanHelp(role, known, 'role'),
              ),
            ],
      ),
      ...entryGroups.flatMap((group, position) =>
        isKnown(group)
          ? []
          : [
              warningFinding(
                'unknown-group',
                at('groups', position),
                `the lab has no group "${group}"`,
                formatDidYouMeanHelp(group, Object.keys(labGroups), 'group'),
              ),
            ],
      ),
      ...unknownRealmProblems(users, labRealms, (position) => at('users', position)),
      ...users.flatMap((user, position) =>
        user === 'root@pam'
          ? [
              errorFinding(
                'root-is-administrator',
                at('users', position),
                'root@pam always has all privileges, so Proxmox VE ignores permissions set for it',
                entryGroups.length + users.length + tokens.length === 1
                  ? 'remove this entry from "access"'
                  : 'remove it',
              ),
            ]
          : [],
      ),
    ]
  })
}

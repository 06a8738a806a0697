import { doubt, mistake, mistakenKey, servicePlace, type Finding, type Lab, type Place } from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { guestsOf } from './guests/guests-of.ts'
import { privileges } from './privileges.ts'
import type { ProxmoxService } from './schema.ts'

/** Roles that Proxmox VE has by itself, and does not read from the file (pve-access-control 9.1, AccessControl.pm create_roles). */
const areas = ['VM', 'Sys', 'Datastore', 'SDN', 'Pool', 'Mapping', ''] as const
const ownRoles = [
  'NoAccess',
  'Administrator',
  'PVEAuditor',
  'PVETemplateUser',
  'PVEUserAdmin',
  ...areas.map((area) => `PVE${area}Admin`),
  ...['VM', 'Datastore', 'SDN', 'Pool', 'Mapping'].map((area) => `PVE${area}User`),
]
const ownRealms = ['pve', 'pam']

export function userProblems(lab: Lab, service: ProxmoxService): readonly Finding[] {
  return [
    ...realms(service),
    ...roles(service),
    ...groups(service),
    ...poolNames(service),
    ...pools(lab, service),
    ...access(service),
  ]
}

function realms({ realms: all = {} }: ProxmoxService): readonly Finding[] {
  const defaults = Object.keys(all).filter((name) => all[name]?.default === true)
  return [
    ...Object.entries(all).flatMap(([name, { mode, bindDn }]) => {
      if (ownRealms.includes(name)) {
        const message = `the realm "${name}" is Proxmox VE's own, and root@pam has to be able to log in whatever else is broken`
        return [mistakenKey('own-realm', servicePlace('proxmox', 'realms', name), message, 'choose another name')]
      }
      if (mode !== 'ldap' || bindDn === undefined) return []
      const message = `the password of ${bindDn}, and of everybody who logs in through "${name}", is sent unencrypted`
      return [
        doubt(
          'password-in-clear',
          servicePlace('proxmox', 'realms', name, 'mode'),
          message,
          'use ldaps, or ldap+starttls',
        ),
      ]
    }),
    ...defaults
      .slice(1)
      .map((name) =>
        mistake(
          'two-default-realms',
          servicePlace('proxmox', 'realms', name, 'default'),
          `both "${defaults[0]}" and "${name}" are the default`,
          'make only one of them the default',
        ),
      ),
  ]
}

function roles({ roles: all = {}, version }: ProxmoxService): readonly Finding[] {
  const own = Object.keys(all)
    .filter((name) => ownRoles.includes(name) || name.startsWith('PVE'))
    .map((name) =>
      mistakenKey(
        'own-role',
        servicePlace('proxmox', 'roles', name),
        `"${name}" is, or may become, the name of a role of Proxmox VE, which cannot be changed`,
        'choose a name that does not begin with PVE',
      ),
    )
  const privileged = Object.entries(all).flatMap(([name, those]) =>
    those.flatMap((privilege, index) => {
      if (privileges[version].includes(privilege)) return []
      const at = servicePlace('proxmox', 'roles', name, index)
      const message = `Proxmox VE ${version} has no privilege "${privilege}", and would leave it out`
      return [mistake('unknown-privilege', at, message, remedyForPrivilege(privilege, privileges[version]))]
    }),
  )
  return [...own, ...privileged]
}

/** Since 9.0 its rights are given one by one (pve-access-control, debian/changelog). */
function remedyForPrivilege(privilege: string, known: readonly string[]): string {
  if (privilege !== 'VM.Monitor') return remedyForName(privilege, known, 'privilege')
  return 'remove it; for the guest agent there are VM.GuestAgent.Audit, .FileRead, .FileWrite, .FileSystemMgmt and .Unrestricted'
}

function groups({ groups: all = {}, realms: own = {} }: ProxmoxService): readonly Finding[] {
  return Object.entries(all).flatMap(([name, { members = [] }]) =>
    unknownRealms(members, own, (index) => servicePlace('proxmox', 'groups', name, 'members', index)),
  )
}

function unknownRealms(users: readonly string[], own: object, at: (index: number) => Place): readonly Finding[] {
  const known = [...ownRealms, ...Object.keys(own)]
  return users.flatMap((user, index) => {
    const [, realm] = user.split('@')
    if (realm === undefined) {
      const message = `"${user}" has no realm, and Proxmox VE knows users only together with theirs`
      const help = `write ${known.map((one) => `${user}@${one}`).join(' or ')}`
      return [mistake('user-without-realm', at(index), message, help)]
    }
    if (known.includes(realm)) return []
    return [
      mistake('unknown-realm', at(index), `the realm of ${user} does not exist`, remedyForName(realm, known, 'realm')),
    ]
  })
}

/** The file's reader still accepts such a name, so a deployed pool keeps working (pve-manager 9, API2/Pool.pm). */
function poolNames({ pools: all = {} }: ProxmoxService): readonly Finding[] {
  return Object.keys(all)
    .filter((name) => !/^[A-Za-z]/.test(name))
    .map((name) => {
      const message = `Proxmox VE no longer creates pools whose name does not start with a letter, such as "${name}"`
      return doubt('pool-name', servicePlace('proxmox', 'pools', name), message, `call it pool-${name}`)
    })
}

/** Only the first pool keeps a guest (parse_user_config). */
function pools(lab: Lab, { pools: all = {} }: ProxmoxService): readonly Finding[] {
  const taken = new Map<string, string>()
  return Object.entries(all).flatMap(([pool, { guests = [] }]) =>
    guests.flatMap((name, index) => {
      const at = servicePlace('proxmox', 'pools', pool, 'guests', index)
      const meant = guestsOf(lab, [name])
      if (meant.length === 0) {
        const known = Object.values(lab.hosts).flatMap((host) => (host.guest === null ? [] : [host.name, ...host.tags]))
        return [
          mistake(
            'unknown-guest',
            at,
            `there is no guest and no tag of guests "${name}"`,
            remedyForName(name, known, 'guest'),
          ),
        ]
      }
      return meant.flatMap((guest) => {
        const other = taken.get(guest.name) ?? pool
        taken.set(guest.name, other)
        if (other === pool) return []
        const message = `${guest.name} is already in the pool "${other}", and Proxmox VE would ignore it in "${pool}"`
        return [mistake('guest-in-two-pools', at, message, 'put it in one of the two')]
      })
    }),
  )
}

function access({
  access: all = [],
  groups: ownGroups = {},
  roles: own = {},
  realms: ownNames = {},
}: ProxmoxService): readonly Finding[] {
  const known = [...ownRoles, ...Object.keys(own)]
  // Synchronised groups have the realm behind their name.
  const isKnown = (group: string) =>
    Object.hasOwn(ownGroups, group) || Object.keys(ownNames).some((realm) => group.endsWith(`-${realm}`))
  return all.flatMap(({ groups: who = [], users = [], roles: what }, index) => {
    const at = (...path: readonly (string | number)[]) => servicePlace('proxmox', 'access', index, ...path)
    const nobody = mistake('access-of-nobody', at(), 'this gives roles to nobody', 'add "groups" or "users"')
    return [
      ...(who.length + users.length === 0 ? [nobody] : []),
      ...what.flatMap((role, each) =>
        known.includes(role)
          ? []
          : [
              mistake(
                'unknown-role',
                at('roles', each),
                `there is no role "${role}", and Proxmox VE would ignore it`,
                remedyForName(role, known, 'role'),
              ),
            ],
      ),
      ...who.flatMap((group, each) =>
        isKnown(group)
          ? []
          : [
              doubt(
                'unknown-group',
                at('groups', each),
                `the lab has no group "${group}"`,
                remedyForName(group, Object.keys(ownGroups), 'group'),
              ),
            ],
      ),
      ...unknownRealms(users, ownNames, (each) => at('users', each)),
      ...users.flatMap((user, each) =>
        user === 'root@pam'
          ? [
              mistake(
                'root-is-administrator',
                at('users', each),
                'root@pam may always do everything, and Proxmox VE ignores other rules for it',
                'remove it',
              ),
            ]
          : [],
      ),
    ]
  })
}

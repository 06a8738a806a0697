/** Lists the edits of services/proxmox.yaml for a change in user.cfg. Pure. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { decodeDescription } from '../../../../renderers/shared/guests/options.ts'
import { asMap } from '../../../../renderers/shared/collections.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import { labKeysByField, type SettingDifference } from '../../hosts/state/setting-drift.ts'
import { asList, setValue, updateList, type KeyPath, type LabEdit } from './lab-edit.ts'

/** Null if the change is not for the lab, and "unreadable" if an import has no value for it. */
export type ServiceEdit = Pick<LabEdit, 'update' | 'grant'> | 'unreadable' | null

/** `found` is the service as an import reads it. */
export function findAccountEdit(
  lab: Lab,
  found: unknown,
  { entry, field, wanted, actual }: SettingDifference,
): ServiceEdit {
  const [kind = '', name = '', item, role = ''] = entry.split(' ')
  const isRemoved = field === null && actual === undefined
  if (kind === 'acl') return editAccess(found, { path: name, principal: item ?? '', role }, isRemoved)
  const [user = '', token = ''] = name.split('!')
  const path = kind === 'token' ? ['users', user, 'tokens', token] : [`${kind}s`, name]
  if (item !== undefined) return editMember(lab, path, item, isRemoved)
  const value = valueAtPath(found, path)
  if (isRemoved) return { update: (file) => set(file, path, undefined) }
  const key = labKeysByField.get(field ?? '')
  // An import leaves out all texts of an account if one is invalid, or if a realm may maintain them.
  if (key !== undefined && textKeys.includes(key) && (wanted !== undefined || !mayBelongToRealm(entry))) {
    const text = decodeDescription(actual ?? '') || undefined
    return { update: (file) => (valueAtPath(file, path) === undefined ? file : set(file, [...path, key], text)) }
  }
  if (value === undefined) return wanted === undefined && mayBelongToRealm(entry) ? null : 'unreadable'
  if (kind === 'role') {
    const gained = asList(value).filter((each) => !asList(valueAtPath(lab.services['proxmox'], path)).includes(each))
    const update = (file: unknown) => set(file, path, updateList(valueAtPath(file, path), asList(value)))
    return {
      update,
      ...(field !== null && gained.length > 0 && { grant: `the role ${name} includes ${gained.join(', ')}` }),
    }
  }
  const isPowerful =
    valueAtPath(value, ['privilegeSeparation']) === false && (field === null || key === 'privilegeSeparation')
  const grant = isPowerful
    ? { grant: `${name} has all permissions of ${user}` }
    : key === 'enabled' && actual === '1'
      ? { grant: `${name} is enabled` }
      : {}
  // Members and tokens are entries of their own.
  const { members: _, guests: _guests, storage: _storage, tokens: _tokens, ...own } = asMap(value)
  if (field === null)
    return { update: (file) => set(file, path, { ...own, ...asMap(valueAtPath(file, path)) }), ...grant }
  return key === undefined ? null : { update: (file) => set(file, [...path, key], own[key]), ...grant }
}

const textKeys = ['firstName', 'lastName', 'email', 'comment']

/** Proxmox VE maintains root@pam, and a sync or a login may maintain groups and the users of other realms. */
function mayBelongToRealm(entry: string): boolean {
  return /^(?:group .*|user (?:root@pam|.*@(?!pve$|pam$)[^@]+))$/.test(entry)
}

/** A user, token, group or pool needs no keys. */
function set(file: unknown, path: KeyPath, value: unknown): unknown {
  return setValue(file, path, value, ({ length }) => length % 2 === 0)
}

function editMember(lab: Lab, owner: KeyPath, item: string, isRemoved: boolean): ServiceEdit {
  const key = owner[0] !== 'pools' ? 'members' : /^\d+$/.test(item) ? 'guests' : 'storage'
  const name =
    key === 'guests' ? Object.values(lab.hosts).find(({ guest }) => String(guest?.vmid) === item)?.name : item
  if (name === undefined) return null
  const update = (file: unknown) => {
    const old = asList(valueAtPath(file, [...owner, key]))
    const list = updateList(old, isRemoved ? old.filter((each) => each !== name) : [...old, name])
    return valueAtPath(file, owner) === undefined ? file : set(file, [...owner, key], list)
  }
  return { update, ...(key === 'members' && !isRemoved && { grant: `${name} is in the group ${owner[1]}` }) }
}

function editAccess(
  found: unknown,
  { path, principal, role }: Readonly<Record<'path' | 'principal' | 'role', string>>,
  isRemoved: boolean,
): ServiceEdit {
  const key = principal.startsWith('@') ? 'groups' : principal.includes('!') ? 'tokens' : 'users'
  const name = principal.replace(/^@/, '')
  const listAccess = (service: unknown) => asList(valueAtPath(service, ['access'])).map(asMap)
  const isMatch = (rule: Readonly<Record<string, unknown>>) =>
    rule['path'] === path && asList(rule[key]).includes(name) && asList(rule['roles']).includes(role)
  const createRule = ({ propagate }: Readonly<Record<string, unknown>>, roles: readonly unknown[]) =>
    roles.length === 0 ? [] : [{ path, [key]: [name], roles, ...(propagate === false && { propagate }) }]
  const current = listAccess(found).find(isMatch)
  if (!isRemoved && current === undefined) return 'unreadable'
  const update = (file: unknown) => {
    // A rule gives each of its roles to each of its accounts, so it may have to be split.
    const kept = listAccess(file).flatMap((rule) => {
      if (!isMatch(rule)) return [rule]
      const others = set(
        rule,
        [key],
        updateList(
          [],
          asList(rule[key]).filter((each) => each !== name),
        ),
      )
      const hasOthers = ['groups', 'users', 'tokens'].some((each) => valueAtPath(others, [each]) !== undefined)
      return [
        ...(hasOthers ? [others] : []),
        ...createRule(
          rule,
          asList(rule['roles']).filter((each) => each !== role),
        ),
      ]
    })
    return set(
      file,
      ['access'],
      updateList([], [...kept, ...(current === undefined ? [] : createRule(current, [role]))]),
    )
  }
  return {
    update,
    ...(!isRemoved && {
      grant: `${principal.startsWith('@') ? 'the group ' : ''}${name} has the role ${role} on ${path}`,
    }),
  }
}

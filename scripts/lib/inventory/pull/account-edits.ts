/** Lists the edits of services/proxmox.yaml for a change in user.cfg. Pure. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { asMap } from '../../definition/guest-defaults/read-defaults.ts'
import { labKeysByField } from '../../deployment/state/describe-setting.ts'
import type { SettingDifference } from '../../deployment/state/setting-drift.ts'
import { asList, getValue, setValue, updateList, type KeyPath, type LabEdit } from './lab-edit.ts'

type AccountEdit = Pick<LabEdit, 'update' | 'grant'>

/** `found` is the service as an import reads it. Returns null if the lab does not take the change. */
export function findAccountEdit(
  lab: Lab,
  found: unknown,
  { entry, field, actual }: SettingDifference,
): AccountEdit | null {
  const [kind = '', name = '', item, role = ''] = entry.split(' ')
  const isRemoved = field === null && actual === undefined
  if (kind === 'acl') return editAccess(found, { path: name, principal: item ?? '', role }, isRemoved)
  const [user = '', token = ''] = name.split('!')
  const path = kind === 'token' ? ['users', user, 'tokens', token] : [`${kind}s`, name]
  if (item !== undefined) return editMember(lab, path, item, isRemoved)
  const value = getValue(found, path)
  if (isRemoved) return { update: (file) => set(file, path, undefined) }
  if (value === undefined) return null
  if (kind === 'role') {
    const gained = asList(value).filter((each) => !asList(getValue(lab.services['proxmox'], path)).includes(each))
    const update = (file: unknown) => set(file, path, updateList(getValue(file, path), asList(value)))
    return {
      update,
      ...(field !== null && gained.length > 0 && { grant: `the role ${name} includes ${gained.join(', ')}` }),
    }
  }
  const key = labKeysByField.get(field ?? '')
  const isPowerful =
    getValue(value, ['privilegeSeparation']) === false && (field === null || key === 'privilegeSeparation')
  const grant = isPowerful
    ? { grant: `${name} has all permissions of ${user}` }
    : key === 'enabled' && actual === '1'
      ? { grant: `${name} is enabled` }
      : {}
  // Members and tokens are entries of their own.
  const { members: _, guests: _guests, storage: _storage, tokens: _tokens, ...own } = asMap(value)
  if (field === null) return { update: (file) => set(file, path, { ...own, ...asMap(getValue(file, path)) }), ...grant }
  return key === undefined ? null : { update: (file) => set(file, [...path, key], own[key]), ...grant }
}

/** A user, token, group or pool needs no keys. */
function set(file: unknown, path: KeyPath, value: unknown): unknown {
  return setValue(file, path, value, ({ length }) => length % 2 === 0)
}

function editMember(lab: Lab, owner: KeyPath, item: string, isRemoved: boolean): AccountEdit | null {
  const key = owner[0] !== 'pools' ? 'members' : /^\d+$/.test(item) ? 'guests' : 'storage'
  const name =
    key === 'guests' ? Object.values(lab.hosts).find(({ guest }) => String(guest?.vmid) === item)?.name : item
  if (name === undefined) return null
  const update = (file: unknown) => {
    const old = asList(getValue(file, [...owner, key]))
    const list = updateList(old, isRemoved ? old.filter((each) => each !== name) : [...old, name])
    return getValue(file, owner) === undefined ? file : set(file, [...owner, key], list)
  }
  return { update, ...(key === 'members' && !isRemoved && { grant: `${name} is in the group ${owner[1]}` }) }
}

function editAccess(
  found: unknown,
  { path, principal, role }: Readonly<Record<'path' | 'principal' | 'role', string>>,
  isRemoved: boolean,
): AccountEdit | null {
  const key = principal.startsWith('@') ? 'groups' : principal.includes('!') ? 'tokens' : 'users'
  const name = principal.replace(/^@/, '')
  const listAccess = (service: unknown) => asList(getValue(service, ['access'])).map(asMap)
  const isMatch = (rule: Readonly<Record<string, unknown>>) =>
    rule['path'] === path && asList(rule[key]).includes(name) && asList(rule['roles']).includes(role)
  const createRule = ({ propagate }: Readonly<Record<string, unknown>>, roles: readonly unknown[]) =>
    roles.length === 0 ? [] : [{ path, [key]: [name], roles, ...(propagate === false && { propagate }) }]
  const current = listAccess(found).find(isMatch)
  if (!isRemoved && current === undefined) return null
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
      const hasOthers = ['groups', 'users', 'tokens'].some((each) => getValue(others, [each]) !== undefined)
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

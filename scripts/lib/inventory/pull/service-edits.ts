/** Brings the changes in user.cfg and storage.cfg into services/proxmox.yaml. Pure. */
import type { Lab, EntryOwnership, Host } from '../../../../renderers/renderer.ts'
import { decodeDescription } from '../../../../renderers/shared/guests/options.ts'
import { asMap, isRecord, unique, mapValues, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import { labKeysByField, describeSubject } from '../../hosts/state/describe-setting.ts'
import type { SettingDifference } from '../../hosts/state/setting-drift.ts'
import { formatFlag } from '../../../../renderers/shared/guests/properties.ts'
import { pveUserRecords } from '../../../../renderers/shared/formats/pve-user-records.ts'
import { findStorageOption, readStorageOption } from '../../../../renderers/shared/formats/storage-options.ts'
import { mayContainSecret } from '../detect-secrets.ts'
import { runServiceReader } from '../run-reader.ts'
import {
  asList,
  setValue,
  updateList,
  changeByHandAdvice,
  type KeyPath,
  type LabEdit,
  type PullChange,
} from './lab-edit.ts'
import { listChangedSettings, storageCfgPath, userCfgPath } from './cluster-snapshot.ts'
import { indexWorkingFiles, applyChanges, type PullState } from './working-tree.ts'

export function pullServiceFile(state: PullState, path: typeof userCfgPath | typeof storageCfgPath): void {
  const { cluster, reader, nodes, renderers } = state
  const { lab, rendering } = state.tree
  const text = cluster.texts.get(path)
  if (text === undefined) {
    state.notes.push(`${path} is not pulled, because it is unreadable or differs between the nodes`)
    return
  }
  const own: EntryOwnership = path === userCfgPath ? pveUserRecords : { by: 'sections' }
  const findEdit = path === userCfgPath ? findAccountEdit : findStorageEdit
  const hosts = mapValues(lab.hosts, omitSettings)
  const { service } = runServiceReader({ serviceName: 'proxmox', reader }, nodes, { ...lab, hosts }, renderers)
  const versions = { deployed: cluster.deployed.get(path), working: indexWorkingFiles(state.tree).get(path), text }
  const stableVmids = cluster.guests.filter((each) => each.whyTemporary === null).map(({ fact }) => String(fact.vmid))
  const changes: PullChange[] = []
  for (const change of listChangedSettings(own, versions)) {
    const { entry, field, wanted } = change
    // Destroying a guest also removes it from its pool and its permissions, which a restore brings back.
    const vmid = /^(?:pool \S+ |acl \/vms\/)(\d+)\b/.exec(entry)?.[1]
    if (vmid !== undefined && !stableVmids.includes(vmid)) continue
    const edit = findEdit(lab, service, change)
    const key = field === null ? '' : `${labKeysByField.get(field) ?? field} of `
    const isQuiet = wanted === undefined && cluster.untouched.has(path)
    const note = { subject: `${key}${describeSubject(rendering, path, entry)}`, next: changeByHandAdvice, isQuiet }
    if (edit === 'unreadable') changes.push({ ...note, reason: 'the lab cannot express what Proxmox VE has' })
    else if (edit !== null) changes.push({ ...note, ...edit, file: 'services/proxmox.yaml' })
  }
  applyChanges(state, changes)
}

/** The reader validates each entry against the lab, before it has read the storages that these settings need. */
function omitSettings(host: Host): Host {
  const { guest } = host
  return guest === null ? host : { ...host, guest: { type: guest.type, vmid: guest.vmid, node: guest.node } }
}

/** Null if the change is not for the lab, and "unreadable" if an import has no value for it. */
export type ServiceEdit = Pick<LabEdit, 'update' | 'grant'> | 'unreadable' | null

/** `found` is the service as an import reads it. */
function findAccountEdit(lab: Lab, found: unknown, { entry, field, wanted, actual }: SettingDifference): ServiceEdit {
  const [kind = '', name = '', item] = entry.split(' ')
  const isRemoved = field === null && actual === undefined
  if (kind === 'acl') return editAccess(found, entry, isRemoved)
  const [user = '', token = ''] = name.split('!')
  const path = kind === 'token' ? ['users', user, 'tokens', token] : [`${kind}s`, name]
  if (item !== undefined) return editMember(lab, path, item, isRemoved)
  const value = valueAtPath(found, path)
  if (isRemoved) return { update: (file) => set(file, path, undefined) }
  const key = labKeysByField.get(field ?? '')
  // An import leaves out a text that is invalid, and all texts of an account that a realm may maintain.
  if (key !== undefined && textKeys.includes(key) && (wanted !== undefined || !mayBelongToRealm(entry))) {
    const text = decodeDescription(actual ?? '') || undefined
    return { update: (file) => (valueAtPath(file, path) === undefined ? file : set(file, [...path, key], text)) }
  }
  if (value === undefined) return wanted === undefined && mayBelongToRealm(entry) ? null : 'unreadable'
  if (kind === 'role') {
    const gained = asList(value).filter((each) => !asList(valueAtPath(lab.services['proxmox'], path)).includes(each))
    const update = (file: unknown) => set(file, path, updateList(valueAtPath(file, path), asList(value)))
    if (field === null || gained.length === 0) return { update }
    return { update, grant: `the role ${name} includes ${gained.join(', ')}` }
  }
  let grant: string | undefined
  if (valueAtPath(value, ['privilegeSeparation']) === false && (field === null || key === 'privilegeSeparation'))
    grant = `${name} has all permissions of ${user}`
  else if (key === 'enabled' && actual === '1') grant = `${name} is enabled`
  // Members and tokens are entries of their own.
  const { members: _, guests: _guests, storage: _storage, tokens: _tokens, ...own } = asMap(value)
  if (field === null) return { update: (file) => set(file, path, { ...own, ...asMap(valueAtPath(file, path)) }), grant }
  return key === undefined ? null : { update: (file) => set(file, [...path, key], own[key]), grant }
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

function editAccess(found: unknown, entry: string, isRemoved: boolean): ServiceEdit {
  const [, path = '', principal = '', role = ''] = entry.split(' ')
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
    const rules = listAccess(file).flatMap((rule): unknown[] => {
      if (!isMatch(rule)) return [rule]
      const others = set(rule, [key], unlessEmpty(unique(asList(rule[key]).filter((each) => each !== name))))
      const hasOthers = ['groups', 'users', 'tokens'].some((each) => valueAtPath(others, [each]) !== undefined)
      const otherRoles = asList(rule['roles']).filter((each) => each !== role)
      return [...(hasOthers ? [others] : []), ...createRule(rule, otherRoles)]
    })
    if (current !== undefined) rules.push(...createRule(current, [role]))
    return set(file, ['access'], unlessEmpty(unique(rules)))
  }
  if (isRemoved) return { update }
  return { update, grant: `${principal.startsWith('@') ? 'the group ' : ''}${name} has the role ${role} on ${path}` }
}

const commonKeys = ['content', 'nodes', 'shared', 'sparse', 'mountpoint']
const installerStorages = ['local', 'local-btrfs', 'local-lvm', 'local-zfs']

/** `found` is the service as an import reads it. */
function findStorageEdit(lab: Lab, found: unknown, { entry, field, wanted, actual }: SettingDifference): ServiceEdit {
  const base = ['storage', entry]
  const old = valueAtPath(lab.services['proxmox'], base)
  const copy = (keys: KeyPath, fallback?: string): ServiceEdit => {
    const path = [...base, ...keys]
    const value = valueAtPath(found, path) ?? fallback
    if (value === undefined && formatFlag(actual ?? 0) !== '0') return 'unreadable'
    const merge = (file: unknown) => (Array.isArray(value) ? updateList(valueAtPath(file, path), value) : value)
    return { update: (file) => setValue(file, path, merge(file), ({ length }) => length !== 1) }
  }
  if (field === null)
    return actual === undefined || (old === undefined && !installerStorages.includes(entry)) ? copy([]) : null
  if (field === ':type') return copy([])
  const key = labKeysByField.get(field) ?? field
  if (commonKeys.includes(key)) return copy([key])

  const { options, ...definition } = asMap(old)
  const [type = '', location] = Object.entries(definition).find(([name]) => !commonKeys.includes(name)) ?? []
  if (Object.hasOwn(asMap(options), field) || findStorageOption(type, field) !== undefined) {
    // Not taken from `found`, because an import cannot define a Proxmox Backup Server.
    const value = actual === undefined ? undefined : readStorageOption(type, field, actual)
    if (actual !== undefined && (value === undefined || mayContainSecret(actual))) return 'unreadable'
    return { update: (file) => setValue(file, [...base, 'options', field], value, () => false) }
  }

  if (wanted === undefined && valueAtPath(found, [...base, type, key]) === undefined) return null
  // An import leaves out the settings that belong to a password.
  return isRecord(location) ? copy([type, key], Object.hasOwn(location, key) ? actual : undefined) : copy([type])
}

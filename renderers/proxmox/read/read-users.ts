/** Imports users, API tokens, groups, roles, pools and ACLs from user.cfg. Token values are never read. */
import type { Lab } from '../../renderer.ts'
import { findGuestNameByVmid, type PveAclEntry } from '../definition.ts'
import { decodePveText, encodePveText, secondsToExpiry } from '../config-format.ts'
import type { ProxmoxService } from '../schema.ts'
import { splitUserCfgLine, isCumulativeUserRecord, combineUserRecords } from '../../shared/formats/pve-user-records.ts'
import { pveRootUser, type PveTokenDefinition, type PveUserDefinition } from '../users/accounts.ts'
import { omitUndefined, unlessEmpty, mapValues, filterValues } from '../../shared/collections.ts'
import { splitCommaList, omitEmptyTexts, type ImportableEntry, type PveConfigFile } from './importable-entry.ts'

type Fields = readonly string[]

/** Encoded as in user.cfg, by their keys in the lab. */
type Texts = Readonly<Record<string, string>>

type RecordEntry = Pick<ImportableEntry, 'description' | 'record' | 'omissions' | 'addToService'>

/** A deployment manages each text, member and grant of a record separately. A role's privileges are one value. */
const optionalKeys = 'firstName lastName email comment members guests storage groups users tokens roles'.split(' ')

/** Returns each record before those that refer to it. */
export function importPveUserCfg({ path, text }: PveConfigFile, lab: Lab): readonly ImportableEntry[] {
  const byKind = Map.groupBy(readRecords(text), ({ fields }) => fields[0])
  const tokenOwners = new Set(byKind.get('token')?.map(({ fields }) => fields[1]?.split('!')[0]))
  const entries: ImportableEntry[] = []
  for (const { line, fields } of byKind.get('user') ?? []) {
    const [, id = ''] = fields
    // root@pam, and users that a directory or a login maintains, are imported only if they have tokens. Their names and
    // addresses are left out.
    const isLocal = /@(?:pve|pam)$/.test(id)
    if (id === pveRootUser || (!isLocal && !tokenOwners.has(id))) continue
    // The last field belongs to the user's second factors.
    entries.push({ path, line, optionalKeys, ...readUser(fields.slice(0, isLocal ? 8 : 4)) })
  }
  const readers = { token: readToken, group: readGroup, role: readRole, pool: readPool, acl: readAcl }
  for (const [kind, read] of Object.entries(readers))
    for (const { line, fields } of byKind.get(kind) ?? [])
      entries.push({ path, line, optionalKeys, record: fields.join(':'), ...read(fields, lab) })
  return entries
}

type UserCfgRecord = { readonly line: number; readonly fields: Fields }

/** Combines the lines of one group, pool or role. quorate itself adds a member on a line of its own. */
function readRecords(text: string): readonly UserCfgRecord[] {
  const records = new Map<string | number, UserCfgRecord>()
  for (const [index, fields] of text.split('\n').map(splitUserCfgLine).entries()) {
    const key = isCumulativeUserRecord(fields) ? `${fields[0]} ${fields[1] ?? ''}` : index
    const first = records.get(key)
    if (first === undefined) records.set(key, { line: index + 1, fields })
    else records.set(key, { ...first, fields: combineUserRecords(first.fields, fields) })
  }
  return [...records.values()]
}

/** Users and tokens are marked as existing, so that no deployment removes them. */
function readUser(fields: Fields): RecordEntry {
  const [, id = '', enabled, expires = '', firstName = '', lastName = '', email = '', comment = ''] = fields
  const texts = { firstName, lastName, email, comment }
  const user: PveUserDefinition = {
    existing: true,
    ...(enabled !== '1' && { enabled: false }),
    ...(Number(expires) !== 0 && { expires: secondsToExpiry(Number(expires)) }),
    ...readTexts(texts),
  }
  return { ...namedEntry('user', id, user, texts), record: omitDefaults(fields, '1', '0') }
}

function readToken(fields: Fields): RecordEntry {
  const [, id = '', expires = '', separation, comment = ''] = fields
  const [userId = '', name = ''] = id.split('!')
  const token: PveTokenDefinition = {
    existing: true,
    ...(separation !== '1' && { privilegeSeparation: false }),
    ...(Number(expires) !== 0 && { expires: secondsToExpiry(Number(expires)) }),
    ...readTexts({ comment }),
  }
  const addToService = (service: ProxmoxService) => {
    const user = service.users?.[userId] ?? (userId === pveRootUser ? {} : undefined)
    if (user === undefined) return `the user "${userId}" is not in the lab`
    return { ...service, users: { ...service.users, [userId]: { ...user, tokens: { ...user.tokens, [name]: token } } } }
  }
  const omissions = listTextOmissions({ comment })
  return { description: `the API token "${id}"`, record: omitDefaults(fields, '0', '1'), omissions, addToService }
}

function readGroup([, name = '', members = '', comment = '']: Fields): RecordEntry {
  const group = { ...readTexts({ comment }), ...(members !== '' && { members: splitCommaList(members) }) }
  return namedEntry('group', name, group, { comment })
}

function readRole([, name = '', privileges = '']: Fields): RecordEntry {
  return namedEntry('role', name, splitCommaList(privileges))
}

function readPool([, name = '', comment = '', vmids = '', storage = '']: Fields, lab: Lab): RecordEntry {
  // A pool keeps the guests that the lab does not have.
  const known = splitCommaList(vmids).filter((id) => findGuestNameByVmid(lab, id) !== null)
  const pool = {
    ...readTexts({ comment }),
    ...(known.length > 0 && { guests: known.map((id) => findGuestNameByVmid(lab, id)) }),
    ...(storage !== '' && { storage: splitCommaList(storage) }),
  }
  return namedEntry('pool', name, pool, { comment })
}

function readAcl([, propagate, path = '', principals = '', roles = '']: Fields): RecordEntry {
  const names = splitCommaList(principals)
  const access: PveAclEntry = omitUndefined({
    path,
    groups: unlessEmpty(names.filter((name) => name.startsWith('@')).map((name) => name.slice(1))),
    users: unlessEmpty(names.filter((name) => !name.startsWith('@') && !name.includes('!'))),
    tokens: unlessEmpty(names.filter((name) => name.includes('!'))),
    roles: splitCommaList(roles),
    propagate: propagate === '0' ? false : undefined,
  })
  const addToService = (service: ProxmoxService) => ({ ...service, access: [...(service.access ?? []), access] })
  return { description: `the permission entry for "${path}"`, addToService }
}

function namedEntry(
  kind: 'user' | 'group' | 'role' | 'pool',
  name: string,
  value: object,
  texts: Texts = {},
): RecordEntry {
  const key = `${kind}s` as const
  const addToService = (service: ProxmoxService) => ({ ...service, [key]: { ...service[key], [name]: value } })
  return { description: `the ${kind} "${name}"`, omissions: listTextOmissions(texts), addToService }
}

/** The line as the lab renders it. `defaults` are for the fields after the ID. */
function omitDefaults(fields: Fields, ...defaults: readonly string[]): string {
  return fields.map((field, index) => (field === defaults[index - 2] ? '' : field)).join(':')
}

function readTexts(texts: Texts): object {
  return omitEmptyTexts(mapValues(filterValues(texts, isCanonicalText), decodePveText))
}

function listTextOmissions(texts: Texts): readonly string[] {
  const keys = Object.keys(filterValues(texts, (text) => !isCanonicalText(text)))
  return keys.map((key) => `a deployment would encode its "${key}" differently`)
}

function isCanonicalText(field: string): boolean {
  return encodePveText(decodePveText(field)) === field
}

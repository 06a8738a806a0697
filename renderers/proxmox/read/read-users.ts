/** Imports users, API tokens, groups, roles, pools and ACLs from user.cfg. Token values are never read. */
import type { Lab } from '../../renderer.ts'
import type { PveAclEntry } from '../definition-types.ts'
import { decodePveText } from '../users/field-encoding.ts'
import type { ProxmoxService } from '../schema.ts'
import { splitUserCfgLine, isCumulativeUserRecord, combineUserRecords } from '../../shared/formats/pve-user-records.ts'
import { importPveAccounts } from './read-accounts.ts'
import { splitCommaList } from './compare-entries.ts'
import type { ImportablePveConfigEntry, PveConfigFile } from './importable-entry.ts'

type AddToService = (service: ProxmoxService) => ProxmoxService | null

export function importPveUserCfg({ path, text }: PveConfigFile, lab: Lab): readonly ImportablePveConfigEntry[] {
  const lines = readRecords(text)
  // Follows the order of `recordReaders`, so that each record comes before those that refer to it.
  const records = Object.entries(recordReaders).flatMap(([name, read]) =>
    lines.flatMap(({ fields: [...fields], line }): readonly ImportablePveConfigEntry[] => {
      const [kind] = fields
      if (kind !== name) return []
      // A pool keeps the guests that the lab does not have.
      if (kind === 'pool')
        fields[3] = splitCommaList(fields[3] ?? '')
          .filter((id) => findGuestNameByVmid(lab, id) !== null)
          .join(',')
      const { description, add } = read(fields.slice(1), lab)
      return [{ path, line, description, record: fields.join(':'), addToService: add }]
    }),
  )
  return [...importPveAccounts({ path, text }), ...records]
}

interface UserCfgRecord {
  readonly line: number
  readonly fields: readonly string[]
}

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

const recordReaders = { group: readGroup, role: readRole, pool: readPool, acl: readAcl } as const

function readGroup([name = '', members = '', comment = '']: readonly string[]): {
  description: string
  add: AddToService
} {
  const value = {
    ...(comment === '' ? {} : { comment: decodePveText(comment) }),
    ...(members === '' ? {} : { members: splitCommaList(members) }),
  }
  return {
    description: `the group "${name}"`,
    add: (service) => ({ ...service, groups: { ...service.groups, [name]: value } }),
  }
}

function readRole([name = '', privileges = '']: readonly string[]): { description: string; add: AddToService } {
  return {
    description: `the role "${name}"`,
    add: (service) => ({ ...service, roles: { ...service.roles, [name]: splitCommaList(privileges) } }),
  }
}

function readPool(fields: readonly string[], lab: Lab): { description: string; add: AddToService } {
  const [name = '', comment = '', ids = '', storage = ''] = fields
  const guests = splitCommaList(ids).map((id) => findGuestNameByVmid(lab, id))
  const value = {
    ...(comment === '' ? {} : { comment: decodePveText(comment) }),
    ...(ids === '' ? {} : { guests: guests.flatMap((guest) => guest ?? []) }),
    ...(storage === '' ? {} : { storage: splitCommaList(storage) }),
  }
  return {
    description: `the pool "${name}"`,
    add: (service) => ({ ...service, pools: { ...service.pools, [name]: value } }),
  }
}

function readAcl([propagate = '', path = '', principals = '', roles = '']: readonly string[]): {
  description: string
  add: AddToService
} {
  const names = splitCommaList(principals)
  const groups = names.filter((name) => name.startsWith('@')).map((name) => name.slice(1))
  const users = names.filter((name) => !name.startsWith('@') && !name.includes('!'))
  const tokens = names.filter((name) => name.includes('!'))
  const access: PveAclEntry = {
    path,
    ...(groups.length === 0 ? {} : { groups }),
    ...(users.length === 0 ? {} : { users }),
    ...(tokens.length === 0 ? {} : { tokens }),
    roles: splitCommaList(roles),
    ...(propagate === '0' ? { propagate: false } : {}),
  }
  return {
    description: `the permission entry for "${path}"`,
    add: (service) => ({ ...service, access: [...(service.access ?? []), access] }),
  }
}

/** Returns null if the lab has no guest with this VMID. */
export function findGuestNameByVmid(lab: Lab, vmid: string): string | null {
  return Object.values(lab.hosts).find(({ guest }) => String(guest?.vmid) === vmid)?.name ?? null
}

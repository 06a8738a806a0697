/** The records of user.cfg, as Proxmox VE reads them (pve-access-control, AccessControl.pm parse_user_config). */
import type { EntryOwnership } from '../model/managed-file.ts'
import { unique } from '../collections.ts'
import { splitPveListValue } from './parse-pve-sections.ts'

type Fields = readonly string[]

/** The record types, ordered so that a record refers only to earlier types. */
export const pveUserRecords: Extract<EntryOwnership, { by: 'records' }> = {
  by: 'records',
  kinds: {
    user: { name: 1, lists: [] },
    token: { name: 1, lists: [] },
    group: { name: 1, lists: [2] },
    pool: { name: 1, lists: [3, 4] },
    role: { name: 1, lists: [] },
    acl: { name: 2, lists: [3, 4], pairs: true },
  },
}

/**
 * A pool's guests, storages and VNets. Only recent versions of Proxmox VE 9 have VNets there, and no lab manages them,
 * so manifests do not name that list.
 */
export const poolMemberFields: readonly number[] = [3, 4, 5]

/** The lists that a later line adds to. Unlike `lists` above, this has a role's privileges, which are not entries. */
const cumulativeFields: ReadonlyMap<string, readonly number[]> = new Map([
  ['group', [2]],
  ['pool', poolMemberFields],
  ['role', [2]],
])

export function splitUserCfgLine(line: string): Fields {
  return line.split(':').map((field) => field.trim())
}

/** Whether a line adds to earlier lines of the same type and name. */
export function isCumulativeUserRecord([kind = '']: Fields): boolean {
  return cumulativeFields.has(kind)
}

/** Combines two lines of one group, pool or role: all list items count, and the last comment wins. */
export function combineUserRecords(earlier: Fields, later: Fields): Fields {
  const lists = cumulativeFields.get(earlier[0] ?? '') ?? []
  return Array.from({ length: Math.max(earlier.length, later.length) }, (_, at) => {
    const first = earlier[at] ?? ''
    const second = later[at] ?? ''
    return lists.includes(at) ? unique(splitPveListValue(`${first},${second}`)).join(',') : second || first
  })
}

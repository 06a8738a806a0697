/**
 * The format of user.cfg: lines of colon-separated fields. Each list item counts as a separate entry, so an
 * administrator can add a user to a group that quorate manages without changing quorate's entries. Those entries never
 * need to share a line with others, because Proxmox VE combines several lines about the same object
 * (pve-access-control, AccessControl.pm parse_user_config).
 */
import type { RecordLayout } from '../../../../renderers/renderer.ts'
import { unique, getOwn, mapValues } from '../../../../renderers/shared/collections.ts'
import {
  splitUserCfgLine,
  isCumulativeUserRecord,
  combineUserRecords,
  poolMemberFields,
} from '../../../../renderers/shared/formats/pve-user-records.ts'
import { splitPveListValue } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { scalarLayout, splitLinesKeepEnds, type SharedEntry, type EntryFormat } from './format.ts'

type Kinds = Readonly<Record<string, RecordLayout>>
type Fields = readonly string[]

const privilegesField = 'role.2'

/** What a new account gets. Proxmox VE would read an empty flag as off. */
const defaults: ReadonlyMap<string, string> = new Map([
  ['user.2', '1'],
  ['user.3', '0'],
  ['token.2', '0'],
  ['token.3', '1'],
])

/** `layouts` is in the order that the file requires: a record comes before the records that refer to it. */
export function createPveUserCfgFormat(layouts: Kinds): EntryFormat {
  const kinds = mapValues(layouts, (layout, kind) =>
    kind === 'pool' ? { ...layout, lists: poolMemberFields } : layout,
  )
  const order = Object.keys(kinds)
  const rank = (name: string) => order.indexOf(name.split(' ')[0] ?? '')
  return {
    split: (text) =>
      splitLinesKeepEnds(text).map((raw) => ({ raw, entries: recordEntries(kinds, splitUserCfgLine(raw)) })),
    print: (entries) => joinRecords(kinds, entries).map(formatLine).join(''),
    normalize(text) {
      const fields = splitUserCfgLine(text).map((field) => splitPveListValue(field).toSorted().join(','))
      return fields.join(':').replace(/:+$/, '')
    },
    // The key "group.3" is the fourth field of a group. An empty field counts as not set.
    fields(text) {
      const all = splitUserCfgLine(text)
      return new Map(all.flatMap((value, index) => (value === '' ? [] : [[`${all[0]}.${index}`, value] as const])))
    },
    withFields(text, changes) {
      const all = [...splitUserCfgLine(text)]
      for (const [key, value = defaults.get(key) ?? ''] of changes)
        all[Number(key.slice(key.lastIndexOf('.') + 1))] = value
      return formatLine(all.at(-1) === '' ? all : [...all, ''])
    },
    addRequiredFields: (text) =>
      formatLine(
        splitUserCfgLine(text).map((field, index, [kind]) => field || (defaults.get(`${kind}.${index}`) ?? '')),
      ),
    emptyParent(text) {
      const fields = splitUserCfgLine(text)
      const kind = kinds[fields[0] ?? '']
      if (kind === undefined || kind.pairs === true || kind.lists.length === 0) return undefined
      if (kind.lists.some((list) => fields[list])) return undefined
      return formatLine(fields.map((field, index) => (index === 0 || index === kind.name ? field : '')))
    },
    isCumulative: (text) => isCumulativeUserRecord(splitUserCfgLine(text)),
    combine: (earlier, later) => formatLine(combineUserRecords(splitUserCfgLine(earlier), splitUserCfgLine(later))),
    layout: (key) => (key === privilegesField ? { kind: 'list' } : scalarLayout),
    belongsAfter: (name, other) => rank(other) <= rank(name),
  }
}

function formatLine(fields: Fields): string {
  return `${fields.join(':')}\n`
}

function recordEntries(kinds: Kinds, fields: Fields): readonly SharedEntry[] {
  const kind = getOwn(kinds, fields[0]!)
  if (kind === undefined) return []
  const { name, lists, pairs } = kind
  const named = `${fields[0]} ${fields[name] ?? ''}`
  const itemsOf = (list: number) => splitPveListValue(fields[list] ?? '')
  if (pairs === true) {
    let records: (readonly [string, Fields])[] = [[named, fields]]
    for (const list of lists)
      records = records.flatMap(([id, line]) =>
        itemsOf(list).map((item) => [`${id} ${item}`, line.with(list, item)] as const),
      )
    return records.map(([id, line]) => [id, formatLine(line)])
  }
  const withoutLists = fields.map((field, index) => (lists.includes(index) ? '' : field))
  const entries: SharedEntry[] = [[named, formatLine(withoutLists)]]
  const onlyName = fields.map((field, index) => (index === 0 || index === name ? field : ''))
  for (const list of lists)
    for (const item of itemsOf(list)) entries.push([`${named} ${item}`, formatLine(onlyName.with(list, item))])
  return entries
}

/**
 * Combines records into as few equivalent lines as possible. Lines are joined if they differ in only one list, or only
 * add list items to the first line.
 */
function joinRecords(kinds: Kinds, entries: readonly SharedEntry[]): readonly Fields[] {
  const lines: string[][] = []
  for (const [, text] of entries) {
    const line = splitUserCfgLine(text)
    const kind = kinds[line[0]!]
    const earlier = kind && lines.find((candidate) => canJoin(kind, candidate, line))
    if (kind === undefined || earlier === undefined) lines.push([...line])
    else
      for (const at of kind.lists.filter((list) => list < earlier.length))
        earlier[at] = unique([...splitPveListValue(earlier[at]!), ...splitPveListValue(line[at] ?? '')]).join(',')
  }
  return lines
}

function canJoin({ name, lists, pairs }: RecordLayout, one: Fields, other: Fields): boolean {
  if (one[0] !== other[0] || one[name] !== other[name]) return false
  if (pairs !== true) return other.every((field, at) => at === 0 || at === name || lists.includes(at) || field === '')
  return one.length === other.length && one.every((field, at) => at === lists[0] || field === other[at])
}

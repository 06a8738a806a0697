/**
 * Lines of fields between colons (user.cfg). Of a list every item is an entry by itself: whoever puts a user into our group changes nothing of ours. Its
 * reader adds up what several lines say of one thing (pve-access-control, AccessControl.pm parse_user_config), so ours need no line of others.
 */
import type { RecordKind } from '../../../../renderers/renderer.ts'
import type { Entry, Format } from './format.ts'
import { scalar } from './layout.ts'
import { linesOf } from './lines-of.ts'

type Kinds = Readonly<Record<string, RecordKind>>
type Fields = readonly string[]

const privileges = 'role.2'

/** `kinds`: in the order in which they have to stand, what is named before what names it. */
export function records(kinds: Kinds): Format {
  const order = Object.keys(kinds)
  const rank = (name: string) => order.indexOf(name.split(' ')[0] ?? '')
  return {
    pieces: (text) => linesOf(text).map((raw) => ({ raw, entries: entriesOf(kinds, fieldsOf(raw)) })),
    print: (entries) =>
      joined(
        kinds,
        entries.map(([, text]) => fieldsOf(text)),
      )
        .map(lineOf)
        .join(''),
    meaning: (text) =>
      fieldsOf(text)
        .map((field) => itemsOf(field).toSorted().join(','))
        .join(':')
        .replace(/:+$/, ''),
    // "group.3" is the fourth field of a group. An empty field is not set.
    fields(text) {
      const all = fieldsOf(text)
      return new Map(all.flatMap((value, index) => (value === '' ? [] : [[`${all[0]}.${index}`, value] as const])))
    },
    withFields(text, changes) {
      const all = [...fieldsOf(text)]
      for (const [key, value = ''] of changes) all[Number(key.slice(key.lastIndexOf('.') + 1))] = value
      return lineOf(all.at(-1) === '' ? all : [...all, ''])
    },
    layout: (key) => (key === privileges ? { kind: 'list' } : scalar),
    follows: (name, other) => rank(other) <= rank(name),
  }
}

function fieldsOf(line: string): Fields {
  return line.split(':').map((field) => field.trim())
}

function lineOf(fields: Fields): string {
  return `${fields.join(':')}\n`
}

/** PVE::Tools::split_list. */
function itemsOf(field: string): readonly string[] {
  return field.split(/[,;\s]+/).filter((item) => item !== '')
}

function entriesOf(kinds: Kinds, fields: Fields): readonly Entry[] {
  const [word = ''] = fields
  const kind = Object.hasOwn(kinds, word) ? kinds[word] : undefined
  if (kind === undefined) return []
  const { name, lists, pairs } = kind
  const named = `${word} ${fields[name] ?? ''}`
  if (pairs === true) {
    const choices = lists.reduce<readonly Fields[]>(
      (all, list) => all.flatMap((some) => itemsOf(fields[list] ?? '').map((item) => [...some, item])),
      [[]],
    )
    return choices.map((items) => [
      [named, ...items].join(' '),
      lineOf(fields.map((field, index) => (lists.includes(index) ? (items[lists.indexOf(index)] ?? '') : field))),
    ])
  }
  const bare = fields.map((field, index) => (lists.includes(index) ? '' : field))
  const items = lists.flatMap((list) => itemsOf(fields[list] ?? '').map((item) => ({ list, item })))
  return [
    [named, lineOf(bare)],
    ...items.map(({ list, item }): Entry => {
      const alone = fields.map((_, index) =>
        index === 0 || index === name ? (fields[index] ?? '') : index === list ? item : '',
      )
      return [`${named} ${item}`, lineOf(alone)]
    }),
  ]
}

/** As few lines as say the same: those that differ in one list, or add something to the first of them. */
function joined(kinds: Kinds, lines: readonly Fields[]): readonly Fields[] {
  const all: Fields[] = []
  for (const line of lines) {
    const kind = kinds[line[0] ?? '']
    const index = all.findIndex((each) => kind !== undefined && canJoin(kind, each, line))
    if (index === -1) all.push(line)
    else all[index] = (all[index] as Fields).map((field, at) => both(kind as RecordKind, at, field, line[at] ?? ''))
  }
  return all
}

function canJoin({ name, lists, pairs }: RecordKind, one: Fields, other: Fields): boolean {
  if (one[0] !== other[0] || one[name] !== other[name]) return false
  if (pairs !== true) return other.every((field, at) => at === 0 || at === name || lists.includes(at) || field === '')
  return one.length === other.length && one.every((field, at) => at === lists[0] || field === other[at])
}

function both({ lists }: RecordKind, at: number, one: string, other: string): string {
  return lists.includes(at) ? [...new Set([...itemsOf(one), ...itemsOf(other)])].join(',') : one
}

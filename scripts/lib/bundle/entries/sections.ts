/**
 * Section files of Proxmox VE (storage.cfg, domains.cfg, ha/*.cfg), read as its own reader does (pve-common, SectionConfig.pm parse_config):
 * "type: id", properties behind white space, and only a truly empty line ends a section. A header without one before it is lost in the section above.
 */
import type { Format, Piece } from './format.ts'
import { inAnyOrder } from './in-any-order.ts'
import { flag, scalar, type Layout } from './layout.ts'
import { linesOf } from './lines-of.ts'
import { typeField } from './merge-entry.ts'

// Perl's \s and \S on bytes.
const header = /^([^ \t\r\f\v\n]+):[ \t\r\f\v]*([^ \t\r\f\v\n]+)[ \t\r\f\v]*\n?$/
const property = /^[ \t\r\f\v]+([^ \t\r\f\v\n]+)(?:[ \t\r\f\v]+([^\n]*[^ \t\r\f\v\n]))?[ \t\r\f\v]*\n?$/

const flags = ['default', 'disable', 'restricted', 'shared', 'sparse', 'strict', 'verify']

const layouts = new Map<string, Layout>([
  ...flags.map((key) => [key, flag] as const),
  ['content', { kind: 'list' }],
  ['mountpoint', { kind: 'scalar', derivedFrom: 'pool' }],
  // A storage without this list is on all nodes, so another writer's item must not be left alone in it.
  ['nodes', { kind: 'list', assign: ':' }],
  ['prune-backups', { kind: 'list', assign: '=' }],
  ['resources', { kind: 'list', outlivesOurs: true }],
  ['state', { kind: 'scalar', default: 'started' }],
  ['vmid', { kind: 'list', outlivesOurs: true }],
])

export const sections: Format = {
  pieces(text) {
    const pieces: Piece[] = []
    let open: { readonly id: string; raw: string } | null = null
    const close = (end: string) => {
      if (open === null) return
      const written = open.raw.endsWith('\n') ? open.raw : `${open.raw}\n`
      pieces.push({ raw: open.raw + end, entries: [[open.id, written]] })
      open = null
    }
    for (const line of linesOf(text)) {
      const id = header.exec(line)?.[2]
      if (open !== null && line === '\n') close(line)
      else if (open !== null) open.raw += line
      else if (id !== undefined && !isComment(line)) open = { id, raw: line }
      else pieces.push({ raw: line, entries: [] })
    }
    close('')
    return pieces
  },
  print: (entries) => entries.map(([, text]) => `${text}\n`).join(''),
  meaning(text) {
    const [first = '', ...rest] = linesOf(text).filter((line) => !isComment(line))
    const properties = rest.flatMap((line) => {
      const [, key, value = ''] = property.exec(line) ?? []
      return key === undefined ? [] : [`${key} ${inAnyOrder(value)}`]
    })
    const [, type, id] = header.exec(first) ?? []
    return [`${type}: ${id}`, ...properties.toSorted()].join('\n')
  },
  fields(text) {
    const [first = '', ...rest] = linesOf(text)
    const properties = rest.flatMap((line) => {
      const [, key, value = ''] = isComment(line) ? [] : (property.exec(line) ?? [])
      return key === undefined ? [] : [[key, value] as const]
    })
    return new Map([[typeField, header.exec(first)?.[1] ?? ''], ...properties])
  },
  withFields(text, changes) {
    const lineOf = (key: string) => (changes.get(key) === undefined ? '' : `\t${key} ${changes.get(key)}\n`)
    const unplaced = new Set(changes.keys())
    const lines = linesOf(text).map((line) => {
      const key = property.exec(line)?.[1] ?? ''
      if (!changes.has(key)) return line
      return unplaced.delete(key) ? lineOf(key) : ''
    })
    return [...lines, ...[...unplaced].map(lineOf)].join('')
  },
  layout: (key) => layouts.get(key) ?? scalar,
  // The web interface puts new sections at the end: what is at the beginning can be told from them.
  follows: () => false,
}

function isComment(line: string): boolean {
  return /^[ \t\r\f\v]*#/.test(line)
}

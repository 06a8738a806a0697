/**
 * The section format of Proxmox VE (storage.cfg, domains.cfg, ha/*.cfg), parsed like pve-common does (SectionConfig.pm
 * parse_config). A "type: id" header is followed by indented properties. Only a completely empty line ends a section,
 * so a header without an empty line before it is swallowed by the previous section.
 */
import type { SharedConfigFileFormat, SharedConfigFileTextSpan } from './format.ts'
import { sortCommaList } from './sort-comma-list.ts'
import { booleanConfigValueFormat, scalarConfigValueFormat, type ConfigFieldValueFormat } from './field-layout.ts'
import { splitLinesKeepEnds } from './split-lines.ts'
import { pveSectionTypeFieldName } from './merge-entry.ts'

// The character classes match Perl's \s and \S on bytes.
const header = /^([^ \t\r\f\v\n]+):[ \t\r\f\v]*([^ \t\r\f\v\n]+)[ \t\r\f\v]*\n?$/
const property = /^[ \t\r\f\v]+([^ \t\r\f\v\n]+)(?:[ \t\r\f\v]+([^\n]*[^ \t\r\f\v\n]))?[ \t\r\f\v]*\n?$/

const flags = ['default', 'disable', 'restricted', 'shared', 'sparse', 'strict', 'verify']

const layouts = new Map<string, ConfigFieldValueFormat>([
  ...flags.map((key) => [key, booleanConfigValueFormat] as const),
  ['content', { kind: 'list' }],
  ['mountpoint', { kind: 'scalar', derivedFrom: 'pool' }],
  // keepsForeignItems is not set here. A storage without "nodes" is available on all nodes, so keeping only another
  // writer's item would restrict the storage to that one node.
  ['nodes', { kind: 'list', assign: ':' }],
  ['prune-backups', { kind: 'list', assign: '=' }],
  ['resources', { kind: 'list', keepsForeignItems: true }],
  ['state', { kind: 'scalar', default: 'started' }],
  ['vmid', { kind: 'list', keepsForeignItems: true }],
])

export const pveSectionConfigFormat: SharedConfigFileFormat = {
  split(text) {
    const pieces: SharedConfigFileTextSpan[] = []
    let section: { readonly id: string; raw: string } | null = null
    const close = (end: string) => {
      if (section === null) return
      const written = section.raw.endsWith('\n') ? section.raw : `${section.raw}\n`
      pieces.push({ raw: section.raw + end, entries: [[section.id, written]] })
      section = null
    }
    for (const line of splitLinesKeepEnds(text)) {
      const id = header.exec(line)?.[2]
      if (section !== null && line === '\n') close(line)
      else if (section !== null) section.raw += line
      else if (id !== undefined && !isComment(line)) section = { id, raw: line }
      else pieces.push({ raw: line, entries: [] })
    }
    close('')
    return pieces
  },
  print: (entries) => entries.map(([, text]) => `${text}\n`).join(''),
  normalize(text) {
    const [first = '', ...rest] = splitLinesKeepEnds(text).filter((line) => !isComment(line))
    const properties = rest.flatMap((line) => {
      const [, key, value = ''] = property.exec(line) ?? []
      return key === undefined ? [] : [`${key} ${sortCommaList(value)}`]
    })
    const [, type, id] = header.exec(first) ?? []
    return [`${type}: ${id}`, ...properties.toSorted()].join('\n')
  },
  fields(text) {
    const [first = '', ...rest] = splitLinesKeepEnds(text)
    const properties = rest.flatMap((line) => {
      const [, key, value = ''] = isComment(line) ? [] : (property.exec(line) ?? [])
      return key === undefined ? [] : [[key, value] as const]
    })
    return new Map([[pveSectionTypeFieldName, header.exec(first)?.[1] ?? ''], ...properties])
  },
  withFields(text, changes) {
    const formatProperty = (key: string) => (changes.get(key) === undefined ? '' : `\t${key} ${changes.get(key)}\n`)
    const unplaced = new Set(changes.keys())
    const lines = splitLinesKeepEnds(text).map((line) => {
      const key = property.exec(line)?.[1] ?? ''
      if (!changes.has(key)) return line
      return unplaced.delete(key) ? formatProperty(key) : ''
    })
    return [...lines, ...[...unplaced].map(formatProperty)].join('')
  },
  layout: (key) => layouts.get(key) ?? scalarConfigValueFormat,
  // New sections go to the beginning, to keep them apart from those that the web interface appends at the end.
  follows: () => false,
}

function isComment(line: string): boolean {
  return /^[ \t\r\f\v]*#/.test(line)
}

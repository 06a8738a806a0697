/** The formats of the files that quorate shares with Proxmox VE. That of user.cfg is in record-format.ts. */
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import {
  parsePveSections,
  splitPveSectionConfig,
  parsePveSectionProperty,
} from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { pausePruning, readPauseTime, resumePruning } from '../../../../renderers/shared/formats/paused-pruning.ts'
import { storageFlagsOffByDefault } from '../../../../renderers/shared/formats/storage-options.ts'
import { createPveUserCfgFormat } from './record-format.ts'
import {
  sortCommaList,
  booleanLayout,
  scalarLayout,
  splitLinesKeepEnds,
  pveSectionTypeFieldName,
  type EntryFormat,
  type EntryChunk,
  type ValueLayout,
} from './format.ts'

export function selectEntryFormat(own: EntryOwnership): EntryFormat {
  if (own.by === 'records') return createPveUserCfgFormat(own.kinds)
  if (own.by === 'tokens') return pveTokenCfgFormat
  return own.by === 'sections' ? pveSectionConfigFormat : pveKeyValueConfigFormat
}

const flags = ['default', 'disable', 'is_mountpoint', 'restricted', 'shared', 'sparse', 'strict', 'verify']

const sectionLayouts = new Map<string, ValueLayout>([
  ...[...flags, ...storageFlagsOffByDefault].map((key) => [key, booleanLayout] as const),
  ['content', { kind: 'list' }],
  ['exclude', { kind: 'list' }],
  ['mountpoint', { kind: 'scalar', derivedFrom: 'pool' }],
  // keepsForeignItems is not set here. A storage without "nodes" is available on all nodes, so keeping only another
  // writer's item would restrict the storage to that one node.
  ['nodes', { kind: 'list', assign: ':' }],
  ['prune-backups', { kind: 'list', assign: '=' }],
  ['resources', { kind: 'list', keepsForeignItems: true }],
  ['state', { kind: 'scalar', default: 'started' }],
  ['vmid', { kind: 'list', keepsForeignItems: true }],
])

/**
 * The section format (storage.cfg, domains.cfg, ha/*.cfg). A backup job whose pruning is paused is read with the
 * retention that it will get back, and stays paused when it is edited. So a pause is neither drift nor a change of the
 * lab.
 */
export const pveSectionConfigFormat: EntryFormat = {
  split: (text) =>
    splitPveSectionConfig(text).map(({ raw, section }) => ({
      raw,
      entries: section ? [[section.id, section.text]] : [],
    })),
  print: (entries) => entries.map(([, text]) => `${text}\n`).join(''),
  normalize(text) {
    const [section] = parsePveSections(text)
    const properties = listProperties(text).map(([key, value]) => `${key} ${sortCommaList(value)}`)
    return [`${section?.type}: ${section?.id}`, ...properties.toSorted()].join('\n')
  },
  fields: (text) =>
    new Map([[pveSectionTypeFieldName, parsePveSections(text)[0]?.type ?? ''], ...listProperties(text)]),
  withFields(text, changes) {
    const formatProperty = (key: string) => (changes.get(key) === undefined ? '' : `\t${key} ${changes.get(key)}\n`)
    const unplaced = new Set(changes.keys())
    const lines = splitLinesKeepEnds(resumePruning(text)).map((line) => {
      const key = parsePveSectionProperty(line)?.[0] ?? ''
      if (!changes.has(key)) return line
      return unplaced.delete(key) ? formatProperty(key) : ''
    })
    const [edited, pauseTime] = [[...lines, ...[...unplaced].map(formatProperty)].join(''), readPauseTime(text)]
    return pauseTime === null ? edited : pausePruning(edited, pauseTime)
  },
  layout: (key) => sectionLayouts.get(key) ?? scalarLayout,
  // New sections go to the beginning, to keep them apart from those that the web interface appends at the end.
  belongsAfter: () => false,
}

function listProperties(text: string): readonly (readonly [string, string])[] {
  return splitLinesKeepEnds(resumePruning(text))
    .map(parsePveSectionProperty)
    .filter((pair) => pair !== null)
    .map(([key, value]) => [key, key === 'is_mountpoint' ? value.replace(/^(?:yes|on|true)$/, '1') : value])
}

const keyValueLine = /^[ \t]*([^ \t\r\n:#[][^ \t\r\n:]*)[ \t]*:[ \t]*([^\n]*?)[ \t\r]*\n?$/

const propertyString = { kind: 'list', assign: '=', keepsForeignItems: true } as const

/**
 * The value format of each configuration key. Keys are looked up without their number and without anything after a
 * slash, so "net0" is found as "net". Sources: pve-cluster (DataCenterConfig.pm), qemu-server and pve-container.
 */
const keyValueLayouts = new Map<string, ValueLayout>([
  ['agent', { ...propertyString, defaultKey: 'enabled' }],
  ['audio', { kind: 'list', assign: '=' }],
  // The limit that "survives" implies.
  ['bwlimit', { ...propertyString, fallback: { value: 'migration=10240', unless: ['default', 'migration'] } }],
  ['card', { kind: 'list', assign: '=' }],
  ['cpu', { ...propertyString, defaultKey: 'cputype' }],
  ['features', { ...propertyString, impliedItems: 'fuse=1,keyctl=1,nesting=1' }],
  ['ha', propertyString],
  ['machine', { ...propertyString, defaultKey: 'type' }],
  ['memory', { ...propertyString, defaultKey: 'current' }],
  ['migration', { ...propertyString, defaultKey: 'type' }],
  ['smbios', propertyString],
  ['spice_enhancements', propertyString],
  ['startup', { ...propertyString, defaultKey: 'order' }],
  ['tags', { kind: 'list', separator: ';', keepsForeignItems: true, mayLowerCase: true }],
  ['usb', { kind: 'list', assign: '=', defaultKey: 'host' }],
  ['vga', { ...propertyString, defaultKey: 'type' }],
])

/**
 * The "key: value" format of datacenter.cfg and guest configurations. Everything from the first "[snapshot]" section on
 * is left to Proxmox VE.
 */
export const pveKeyValueConfigFormat: EntryFormat = {
  split(text) {
    const lines = splitLinesKeepEnds(text)
    const end = lines.findIndex((line) => /^[ \t]*\[/.test(line))
    const currentLines = end === -1 ? lines : lines.slice(0, end)
    const rest = lines.slice(currentLines.length).join('')
    return [...currentLines.map(parseLine), ...(rest === '' ? [] : [{ raw: rest, entries: [] }])]
  },
  print: (entries) => entries.map(([, text]) => text).join(''),
  normalize(text) {
    const [, key, value = ''] = keyValueLine.exec(text) ?? []
    return `${key}: ${sortCommaList(value)}`
  },
  fields(text) {
    const [, key = '', value = ''] = keyValueLine.exec(text) ?? []
    return new Map([[key, value]])
  },
  withFields: (_text, changes) => [...changes].map(([key, value = '']) => `${key}: ${value}\n`).join(''),
  layout: (key) => keyValueLayouts.get(key.replace(/\d*$|\/.*/, '')) ?? scalarLayout,
  // Proxmox VE writes the keys in sorted order.
  belongsAfter: (name, other) => other < name,
}

function parseLine(raw: string): EntryChunk {
  const key = keyValueLine.exec(raw)?.[1]
  return { raw, entries: key === undefined ? [] : [[key, raw.endsWith('\n') ? raw : `${raw}\n`]] }
}

const tokenLine = /^(\S+) ([^\n]+)\n?$/

/** The format of priv/token.cfg: one "USER@REALM!ID VALUE" per line (pve-access-control 9.1.1, TokenConfig.pm). */
export const pveTokenCfgFormat: EntryFormat = {
  split: (text) =>
    splitLinesKeepEnds(text).map((raw) => {
      const [, id, value] = tokenLine.exec(raw) ?? []
      return { raw, entries: id === undefined ? [] : [[id, `${id} ${value}\n`]] }
    }),
  print: (entries) => entries.map(([, text]) => text).join(''),
  normalize: (text) => text,
  fields: (text) => new Map([['value', tokenLine.exec(text)?.[2] ?? '']]),
  withFields: (text, changes) => `${tokenLine.exec(text)?.[1]} ${changes.get('value')}\n`,
  layout: () => scalarLayout,
  // Proxmox VE writes the tokens in sorted order.
  belongsAfter: (name, other) => other < name,
}

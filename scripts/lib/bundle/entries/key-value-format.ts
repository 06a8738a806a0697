/**
 * The "key: value" format of datacenter.cfg and guest configurations. Everything from the first "[snapshot]" section on
 * is left to Proxmox VE.
 */
import type { SharedConfigFileFormat, SharedConfigFileTextSpan } from './format.ts'
import { sortCommaList } from './sort-comma-list.ts'
import { scalarConfigValueFormat, type ConfigFieldValueFormat } from './field-layout.ts'
import { splitLinesKeepEnds } from './split-lines.ts'

const keyValueLine = /^[ \t]*([^ \t\r\n:#[][^ \t\r\n:]*)[ \t]*:[ \t]*([^\n]*?)[ \t\r]*\n?$/

const propertyString = { kind: 'list', assign: '=', keepsForeignItems: true } as const

/**
 * The value format of each configuration key. Keys are looked up without their number and without anything after a
 * slash, so "net0" is found as "net". Sources: pve-cluster (DataCenterConfig.pm), qemu-server and pve-container.
 */
const layouts = new Map<string, ConfigFieldValueFormat>([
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

export const pveKeyValueConfigFormat: SharedConfigFileFormat = {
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
  layout: (key) => layouts.get(key.replace(/\d*$|\/.*/, '')) ?? scalarConfigValueFormat,
  // Proxmox VE writes the keys in sorted order.
  belongsAfter: (name, other) => other < name,
}

function parseLine(raw: string): SharedConfigFileTextSpan {
  const key = keyValueLine.exec(raw)?.[1]
  return { raw, entries: key === undefined ? [] : [[key, raw.endsWith('\n') ? raw : `${raw}\n`]] }
}

/** "key: value" lines (datacenter.cfg, a guest's .conf). What stands behind the first "[snapshot]" is nobody's but Proxmox VE's. */
import type { Format, Piece } from './format.ts'
import { inAnyOrder } from './in-any-order.ts'
import { scalar, type Layout } from './layout.ts'
import { linesOf } from './lines-of.ts'

const pair = /^[ \t]*([^ \t\r\n:#[][^ \t\r\n:]*)[ \t]*:[ \t]*([^\n]*?)[ \t\r]*\n?$/

const options = { kind: 'list', assign: '=', outlivesOurs: true } as const

/** By key, without its number or what follows a slash. From pve-cluster (DataCenterConfig.pm), qemu-server and pve-container. */
const layouts = new Map<string, Layout>([
  ['audio', { kind: 'list', assign: '=' }],
  ['bwlimit', options],
  ['card', { kind: 'list', assign: '=' }],
  ['features', { ...options, implied: 'fuse=1,keyctl=1,nesting=1' }],
  ['ha', options],
  ['memory', { ...options, defaultKey: 'current' }],
  ['migration', { ...options, defaultKey: 'type' }],
  ['spice_enhancements', options],
  ['startup', { ...options, defaultKey: 'order' }],
  ['tags', { kind: 'list', separator: ';', outlivesOurs: true }],
  ['usb', { kind: 'list', assign: '=', defaultKey: 'host' }],
  ['vga', { ...options, defaultKey: 'type' }],
])

export const keys: Format = {
  pieces(text) {
    const lines = linesOf(text)
    const end = lines.findIndex((line) => /^[ \t]*\[/.test(line))
    const own = end === -1 ? lines : lines.slice(0, end)
    const rest = lines.slice(own.length).join('')
    return [...own.map(pieceOf), ...(rest === '' ? [] : [{ raw: rest, entries: [] }])]
  },
  print: (entries) => entries.map(([, text]) => text).join(''),
  meaning(text) {
    const [, key, value = ''] = pair.exec(text) ?? []
    return `${key}: ${inAnyOrder(value)}`
  },
  fields(text) {
    const [, key = '', value = ''] = pair.exec(text) ?? []
    return new Map([[key, value]])
  },
  withFields: (_text, changes) => [...changes].map(([key, value = '']) => `${key}: ${value}\n`).join(''),
  layout: (key) => layouts.get(key.replace(/\d*$|\/.*/, '')) ?? scalar,
  // Proxmox VE writes them sorted.
  follows: (name, other) => other < name,
}

function pieceOf(raw: string): Piece {
  const key = pair.exec(raw)?.[1]
  return { raw, entries: key === undefined ? [] : [[key, raw.endsWith('\n') ? raw : `${raw}\n`]] }
}

/**
 * Parses the section format of Proxmox VE (storage.cfg, domains.cfg, ha/*.cfg) like pve-common does (SectionConfig.pm
 * parse_config). A "type: id" header is followed by indented properties. Only a completely empty line ends a section,
 * so a header without an empty line before it is swallowed by the previous section.
 */
import { normalizePath } from './normalize-path.ts'

export interface PveSection {
  readonly id: string
  readonly type: string
  /** The 1-based line number of the header. */
  readonly line: number
  /** The section as it is written, without the empty line that ends it. */
  readonly text: string
  /** Lines such as "server 10.0.2.5", or a bare flag. */
  readonly properties: readonly string[]
  /** Returns undefined if the section does not have the key, and an empty string for a bare flag. */
  readonly get: (key: string) => string | undefined
  /** Like `get`, but returns an empty string for a missing key too. */
  readonly value: (key: string) => string
  /** Whether a flag is enabled. */
  readonly isSet: (key: string) => boolean
  readonly list: (key: string) => readonly string[]
}

/** A section with the empty line that ends it, or one line between sections. */
export interface PveSectionConfigSpan {
  readonly raw: string
  readonly section: PveSection | null
}

// The character classes match Perl's \s and \S on bytes.
const header = /^([^ \t\r\f\v\n]+):[ \t\r\f\v]*([^ \t\r\f\v\n]+)[ \t\r\f\v]*\n?$/
const property = /^[ \t\r\f\v]+([^ \t\r\f\v\n]+)(?:[ \t\r\f\v]+([^\n]*[^ \t\r\f\v\n]))?[ \t\r\f\v]*\n?$/
const comment = /^[ \t\r\f\v]*#/

export function parsePveSections(text: string): readonly PveSection[] {
  return splitPveSectionConfig(text).flatMap(({ section }) => section ?? [])
}

export function parsePveSectionsById(text: string): ReadonlyMap<string, PveSection> {
  return new Map(parsePveSections(text).map((section) => [section.id, section]))
}

/** The spans add up to the text. */
export function splitPveSectionConfig(text: string): readonly PveSectionConfigSpan[] {
  const lines = text.match(/[^\n]*\n|[^\n]+/g) ?? ([] as string[])
  const spans: PveSectionConfigSpan[] = []
  for (let start = 0; start < lines.length; start += 1) {
    const raw = lines[start] ?? ''
    const [, type, id] = comment.test(raw) ? [] : (header.exec(raw) ?? [])
    if (type === undefined || id === undefined) {
      spans.push({ raw, section: null })
      continue
    }
    const emptyLine = lines.indexOf('\n', start)
    const end = emptyLine === -1 ? lines.length : emptyLine
    const section = createSection(type, id, start + 1, lines.slice(start, end))
    spans.push({ raw: lines.slice(start, end + 1).join(''), section })
    start = end
  }
  return spans
}

/** Returns null for a comment, a header or an empty line. The folder of a storage is returned in its normal spelling. */
export function parsePveSectionProperty(line: string): readonly [key: string, value: string] | null {
  const [, key, value = ''] = comment.test(line) ? [] : (property.exec(line) ?? [])
  if (key === undefined) return null
  return [key, ['export', 'path', 'subdir'].includes(key) && value.startsWith('/') ? normalizePath(value) : value]
}

export function splitPveListValue(text: string): readonly string[] {
  return text.split(/[,;\s]+/).filter((item) => item !== '')
}

function createSection(type: string, id: string, line: number, lines: readonly string[]): PveSection {
  const pairs = lines.map(parsePveSectionProperty).filter((pair) => pair !== null)
  // Proxmox VE ignores a key that it has already seen.
  const get = (key: string) => pairs.find(([name]) => name === key)?.[1]
  return {
    type,
    id,
    line,
    text: lines.join('').replace(/(?<!\n)$/, '\n'),
    properties: pairs.map(([key, value]) => (value === '' ? key : `${key} ${value}`)),
    get,
    value: (key) => get(key) ?? '',
    isSet: (key) => ['', '1'].includes(get(key) ?? '0'),
    list: (key) => splitPveListValue(get(key) ?? ''),
  }
}

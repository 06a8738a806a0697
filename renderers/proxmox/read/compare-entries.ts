/** Compares existing entries of Proxmox VE files with rendered ones, to tell whether a deployment would change them. */
import type { PveConfigSection } from '../config-section.ts'

/** Normalizes a "key: value" line or a colon-separated record, so that equivalent lines compare equal. */
export function normalizePveConfigLine(line: string): string {
  return line.split(':').map(sortListValue).join(':').replace(/:+$/, '')
}

/**
 * Whether `found` has every property of `written`. Additional properties are allowed, because a deployment leaves them
 * alone.
 */
export function pveSectionHasAllProperties(found: PveConfigSection, written: PveConfigSection): boolean {
  const present = new Set(found.properties.map(normalizeProperty))
  const hasKey = (key: string) => found.properties.some((property) => property.split(' ')[0] === key)
  const isPresent = (property: string) =>
    present.has(normalizeProperty(property)) || (property.endsWith(' 0') && !hasKey(property.slice(0, -2)))
  return found.type === written.type && found.id === written.id && written.properties.every(isPresent)
}

/** Whether the datacenter.cfg line `found` has every option of `written`. */
export function datacenterLineHasAllOptions(found: string, written: string): boolean {
  const parse = (line: string) => {
    const [, key = '', value = ''] = /^([^:]*):(.*)$/.exec(line) ?? []
    return splitCommaList(value).map((item) => `${key}: ${item.replace(/^type=/, '')}`)
  }
  const present = new Set([...parse(found), ...(/^migration:(?!.*secure)/.test(found) ? ['migration: secure'] : [])])
  return parse(written).every((option) => present.has(option))
}

/** A flag without a value means 1. */
function normalizeProperty(property: string): string {
  return property.includes(' ') ? sortListValue(property) : `${property} 1`
}

/** Sorts a comma-separated list, and keeps a leading key such as "content" in "content iso,backup". */
function sortListValue(text: string): string {
  const [, key = '', list = ''] = /^(\S+\s+)?(.*)$/.exec(text.trim()) ?? []
  return `${key.trim()} ${splitCommaList(list).toSorted().join(',')}`.trim()
}

/** Splits a list such as "iso,backup". */
export function splitCommaList(list: string): readonly string[] {
  return list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')
}

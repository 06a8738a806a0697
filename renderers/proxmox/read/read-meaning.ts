/** Whether the lab would leave an entry of Proxmox VE's files as it is. */
import type { Section } from '../section.ts'

/** Of "key: value", or of fields between colons: equal for two that mean the same. */
export function recordMeaning(line: string): string {
  return line.split(':').map(inOrder).join(':').replace(/:+$/, '')
}

/** Whether `found` has every property of `written`. Its other properties stay, because the lab does not name them. */
export function hasSection(found: Section, written: Section): boolean {
  const has = new Set(found.properties.map(propertyMeaning))
  const hasKey = (key: string) => found.properties.some((property) => property.split(' ')[0] === key)
  const isThere = (property: string) =>
    has.has(propertyMeaning(property)) || (property.endsWith(' 0') && !hasKey(property.slice(0, -2)))
  return found.type === written.type && found.id === written.id && written.properties.every(isThere)
}

/** The same for the options of a line in datacenter.cfg. */
export function hasOptions(found: string, written: string): boolean {
  const parse = (line: string) => {
    const [, key = '', value = ''] = /^([^:]*):(.*)$/.exec(line) ?? []
    return itemsOf(value).map((item) => `${key}: ${item.replace(/^type=/, '')}`)
  }
  const has = new Set([...parse(found), ...(/^migration:(?!.*secure)/.test(found) ? ['migration: secure'] : [])])
  return parse(written).every((option) => has.has(option))
}

/** A flag without a value is on. */
function propertyMeaning(property: string): string {
  return property.includes(' ') ? inOrder(property) : `${property} 1`
}

/** "content iso,backup": the first word stays. */
function inOrder(text: string): string {
  const [, key = '', list = ''] = /^(\S+\s+)?(.*)$/.exec(text.trim()) ?? []
  return `${key.trim()} ${itemsOf(list).toSorted().join(',')}`.trim()
}

/** "iso,backup". */
export function itemsOf(list: string): readonly string[] {
  return list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')
}

/** The unit in which the configuration of Proxmox VE is imported, and whether a deployment would change one. */
import type { PveConfigSection } from '../config-format.ts'
import type { ProxmoxService } from '../schema.ts'
import type { ProxmoxSettings } from '../settings.ts'
import { pveUserRecords } from '../../shared/formats/pve-user-records.ts'
import type { PveSection } from '../../shared/formats/parse-pve-sections.ts'
import { filterValues } from '../../shared/collections.ts'

/** One entry of the existing configuration, with a function that adds it to the lab. */
export interface ImportableEntry {
  readonly path: string
  readonly line: number
  /** A description for messages, such as 'the storage "nas"'. */
  readonly description: string
  /**
   * What the node has for this entry: `sections`, a line of datacenter.cfg (`option`) or a line of user.cfg (`record`).
   */
  readonly sections?: readonly PveConfigSection[]
  readonly option?: string
  readonly record?: string
  /** The keys of the lab whose values, or single items, can be left out while the rest of the entry stays true. */
  readonly optionalKeys?: readonly string[]
  /** Why the reader itself has left out values. */
  readonly omissions?: readonly string[]
  /** The fallback to import if the lab cannot reproduce this entry. */
  readonly fallback?: ImportableEntry
  /** Returns the service definition with this entry added, or the reason why the lab cannot express the entry. */
  readonly addToService: (service: ProxmoxService) => ProxmoxService | string
}

export interface PveConfigFile {
  readonly path: string
  readonly text: string
}

/** `noun` is for messages, as in 'the storage "nas"'. */
export function sectionEntry(
  path: string,
  noun: string,
  section: PveSection,
  addToService: ImportableEntry['addToService'],
): ImportableEntry {
  return { path, line: section.line, description: `the ${noun} "${section.id}"`, sections: [section], addToService }
}

/** Says what a deployment would change about the entry. Null if the lab renders it as it was found. */
export function findDeploymentChange(rendered: ProxmoxSettings, entry: ImportableEntry): string | null {
  const { sections = [], option, record } = entry
  for (const found of sections) {
    const [written] = findSections(rendered, found)
    if (written === undefined) return `the lab would not write it as "${found.type}"`
    const keys = listPropertyKeys({ ...written, properties: listChangedProperties(found, written) })
    if (keys.length > 0) return `a deployment would change these settings: ${keys.join(', ')}`
  }

  const isReproduced =
    (option === undefined || rendered.datacenter.some((line) => datacenterLineHasAllOptions(option, line))) &&
    (record === undefined || rendered.users.some((line) => recordHasAllFields(record, line)))
  return isReproduced ? null : 'a deployment would rewrite its line'
}

export function listUnmanagedProperties(rendered: ProxmoxSettings, { sections = [] }: ImportableEntry): string[] {
  return sections.flatMap((found) => {
    const keys = findSections(rendered, found).flatMap(listPropertyKeys)
    return listPropertyKeys(found).filter((key) => !keys.includes(key) && !found.properties.includes(`${key} 0`))
  })
}

function findSections(rendered: ProxmoxSettings, found: PveConfigSection): readonly PveConfigSection[] {
  const { storage, realms, syncJobs = [], ha } = rendered
  const all = [...storage, ...realms, ...syncJobs, ...(ha?.resources ?? []), ...(ha?.placement ?? [])]
  return all.filter(({ type, id }) => type === found.type && id === found.id)
}

export function listPropertyKeys({ properties }: PveConfigSection): readonly string[] {
  return properties.map((property) => property.split(' ')[0] ?? '')
}

/** Whether the user.cfg line `found` has all that `written` has. A deployment leaves other fields and members alone. */
function recordHasAllFields(found: string, written: string): boolean {
  const present = found.split(':')
  const lists = pveUserRecords.kinds[present[0] ?? '']?.lists ?? []
  return written.split(':').every((field, index) => {
    const other = present[index] ?? ''
    if (lists.includes(index)) return splitCommaList(field).every((item) => splitCommaList(other).includes(item))
    return field === '' || sortListValue(field) === sortListValue(other)
  })
}

/** The properties of `written` that `found` lacks. A deployment leaves any additional ones alone. */
function listChangedProperties(found: PveConfigSection, written: PveConfigSection): readonly string[] {
  const present = new Set(found.properties.map(normalizeProperty))
  const isUnsetFlag = (line: string) => line.endsWith(' 0') && !listPropertyKeys(found).includes(line.slice(0, -2))
  return written.properties.filter((line) => !present.has(normalizeProperty(line)) && !isUnsetFlag(line))
}

/** Whether the datacenter.cfg line `found` has every option of `written`. */
function datacenterLineHasAllOptions(found: string, written: string): boolean {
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

/** Does not check types, because the import drops anything that the schema rejects. */
export function omitEmptyTexts(values: Readonly<Record<string, unknown>>): object {
  return filterValues(values, (value) => value !== '')
}

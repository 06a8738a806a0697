/** The unit in which the configuration of Proxmox VE is imported, and whether a deployment would change one. */
import type { PveConfigSection } from '../config-format.ts'
import type { ProxmoxService } from '../schema.ts'
import type { Lab } from '../../renderer.ts'
import { validateProxmoxService } from '../problems.ts'
import { proxmoxSettingsByHost, type ProxmoxSettings } from '../settings.ts'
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
  /** The fallback to import if the lab cannot reproduce this entry. */
  readonly fallback?: ImportableEntry
  /** Returns the service definition with this entry added, or null if the lab cannot express the entry. */
  readonly addToService: (service: ProxmoxService) => ProxmoxService | null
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

/** Undefined if the lab has errors with this definition. */
export function renderCandidate(lab: Lab, proxmox: ProxmoxService): ProxmoxSettings | undefined {
  const candidateLab: Lab = { ...lab, services: { proxmox } }
  if (validateProxmoxService(candidateLab).some(({ severity }) => severity === 'error')) return undefined
  return Object.values(proxmoxSettingsByHost(candidateLab))[0]
}

/** Whether the lab would render the entry as it was found. */
export function reproducesEntry(rendered: ProxmoxSettings, entry: ImportableEntry): boolean {
  const { sections = [], option, record } = entry
  return (
    sections.every((found) => findSections(rendered, found).some((each) => pveSectionHasAllProperties(found, each))) &&
    (option === undefined || rendered.datacenter.some((line) => datacenterLineHasAllOptions(option, line))) &&
    (record === undefined || rendered.users.map(normalizePveConfigLine).includes(normalizePveConfigLine(record)))
  )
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

/** Normalizes a "key: value" line or a colon-separated record, so that equivalent lines compare equal. */
function normalizePveConfigLine(line: string): string {
  return line.split(':').map(sortListValue).join(':').replace(/:+$/, '')
}

/**
 * Whether `found` has every property of `written`. Additional properties are allowed, because a deployment leaves them
 * alone.
 */
function pveSectionHasAllProperties(found: PveConfigSection, written: PveConfigSection): boolean {
  const present = new Set(found.properties.map(normalizeProperty))
  const isUnsetFlag = (line: string) => line.endsWith(' 0') && !listPropertyKeys(found).includes(line.slice(0, -2))
  return written.properties.every((line) => present.has(normalizeProperty(line)) || isUnsetFlag(line))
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

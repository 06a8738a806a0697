/** The cluster-wide configuration files of Proxmox VE, as they are and as a run would leave them. */
import { entriesIn } from '../../../bundle/entries/format.ts'
import { typeField } from '../../../bundle/entries/merge-entry.ts'
import { sections } from '../../../bundle/entries/sections.ts'
import type { Session } from '../../host/session.ts'
import { lookAt } from '../../state/inspect.ts'

export const configNames = [
  'datacenter.cfg',
  'domains.cfg',
  'ha/groups.cfg',
  'ha/resources.cfg',
  'ha/rules.cfg',
  'jobs.cfg',
  'storage.cfg',
  'user.cfg',
] as const

export type ConfigName = (typeof configNames)[number]

/** One character per byte; empty if a file does not exist. */
export type Config = Readonly<Record<ConfigName, string>>

export interface ConfigChange {
  /** A node that has these files. */
  readonly node: string
  readonly before: Config
  readonly after: Config
  /** By file, the names of the entries that the lab has there. */
  readonly ours: Readonly<Partial<Record<ConfigName, readonly string[]>>>
}

/** A reason to stop, or a warning. */
export interface Objection {
  readonly what: string
  readonly fix: string
  /** The value of --accept-loss that overrides it. Absent if nothing does. */
  readonly accept?: string
}

export interface Section {
  readonly id: string
  readonly type: string
  readonly text: string
  /** Undefined if the section does not have the key. */
  readonly get: (key: string) => string | undefined
  readonly isSet: (key: string) => boolean
  readonly list: (key: string) => readonly string[]
}

export function configName(path: string): ConfigName | undefined {
  return configNames.find((name) => path === `/etc/pve/${name}`)
}

export async function readConfig(session: Session, node: string): Promise<Config> {
  const paths = configNames.map((name) => `/etc/pve/${name}`)
  const { texts } = await lookAt(node, session, [], paths)
  return Object.fromEntries(configNames.map((name) => [name, texts[`/etc/pve/${name}`] ?? ''])) as Config
}

/** By ID. */
export function parseSections(text: string): ReadonlyMap<string, Section> {
  const all = [...entriesIn(sections, text)].map(([id, entry]): readonly [string, Section] => {
    const fields = sections.fields(entry)
    const get = (key: string) => fields.get(key)
    const isSet = (key: string) => ['', '1'].includes(fields.get(key) ?? '0')
    const list = (key: string) => splitList(fields.get(key) ?? '')
    return [id, { id, type: get(typeField) ?? '', text: entry, get, isSet, list }]
  })
  return new Map(all)
}

/** The fields of each line of user.cfg that is of this kind, without the kind. */
export function parseRecords(text: string, kind: string): readonly (readonly string[])[] {
  const lines = text.split('\n').map((line) => line.split(':').map((field) => field.trim()))
  return lines.filter(([first]) => first === kind).map((fields) => fields.slice(1))
}

export function splitList(text: string): readonly string[] {
  return text.split(/[,;\s]+/).filter((item) => item !== '')
}

/** "a, b and 3 more". */
export function abbreviate(items: readonly string[], maximum: number): string {
  const more = items.length > maximum ? ` and ${items.length - maximum} more` : ''
  return `${items.slice(0, maximum).join(', ')}${more}`
}

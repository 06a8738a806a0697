/** Reads and parses the cluster-wide configuration files of Proxmox VE. */
import { parseSharedConfigFileEntries } from '../../../bundle/entries/format.ts'
import { pveSectionTypeFieldName } from '../../../bundle/entries/merge-entry.ts'
import { pveSectionConfigFormat } from '../../../bundle/entries/section-format.ts'
import type { Session } from '../../host/session.ts'
import { inspectFilesOnHost } from '../../state/inspect.ts'

export const pveConfigFileNames = [
  'datacenter.cfg',
  'domains.cfg',
  'ha/groups.cfg',
  'ha/resources.cfg',
  'ha/rules.cfg',
  'jobs.cfg',
  'storage.cfg',
  'user.cfg',
] as const

export type PveConfigFileName = (typeof pveConfigFileNames)[number]

/** The contents of each file, one character per byte. Empty if a file does not exist. */
export type PveConfigFiles = Readonly<Record<PveConfigFileName, string>>

export interface PveConfigChange {
  /** A node on which the files can be read. */
  readonly node: string
  readonly before: PveConfigFiles
  readonly after: PveConfigFiles
  /** By file, the names of the entries that the lab manages. */
  readonly ours: Readonly<Partial<Record<PveConfigFileName, readonly string[]>>>
}

/** A problem that stops the run or is reported as a warning. */
export interface PveConfigProblem {
  readonly what: string
  readonly fix: string
  /** The --accept-loss value that overrides this problem. Absent if it cannot be overridden. */
  readonly accept?: string
}

export interface PveConfigFileSection {
  readonly id: string
  readonly type: string
  readonly text: string
  /** Returns undefined if the section does not have the key. */
  readonly get: (key: string) => string | undefined
  readonly isSet: (key: string) => boolean
  readonly list: (key: string) => readonly string[]
}

export function pveConfigFileNameFromPath(path: string): PveConfigFileName | undefined {
  return pveConfigFileNames.find((name) => path === `/etc/pve/${name}`)
}

export async function readPveConfigFiles(session: Session, node: string): Promise<PveConfigFiles> {
  const paths = pveConfigFileNames.map((name) => `/etc/pve/${name}`)
  const { texts } = await inspectFilesOnHost(node, session, [], paths)
  return Object.fromEntries(pveConfigFileNames.map((name) => [name, texts[`/etc/pve/${name}`] ?? ''])) as PveConfigFiles
}

/** Returns the sections of a file by ID. */
export function parsePveSectionsById(text: string): ReadonlyMap<string, PveConfigFileSection> {
  const all = [...parseSharedConfigFileEntries(pveSectionConfigFormat, text)].map(
    ([id, entry]): readonly [string, PveConfigFileSection] => {
      const fields = pveSectionConfigFormat.fields(entry)
      const get = (key: string) => fields.get(key)
      const isSet = (key: string) => ['', '1'].includes(fields.get(key) ?? '0')
      const list = (key: string) => splitPveListValue(fields.get(key) ?? '')
      return [id, { id, type: get(pveSectionTypeFieldName) ?? '', text: entry, get, isSet, list }]
    },
  )
  return new Map(all)
}

/** Returns the fields of each user.cfg line of the given kind, without the leading kind field. */
export function parseUserCfgRecords(text: string, kind: string): readonly (readonly string[])[] {
  const lines = text.split('\n').map((line) => line.split(':').map((field) => field.trim()))
  return lines.filter(([first]) => first === kind).map((fields) => fields.slice(1))
}

export function splitPveListValue(text: string): readonly string[] {
  return text.split(/[,;\s]+/).filter((item) => item !== '')
}

/** Returns, for example, "a, b and 3 more". */
export function formatTruncatedList(items: readonly string[], maximum: number): string {
  const more = items.length > maximum ? ` and ${items.length - maximum} more` : ''
  return `${items.slice(0, maximum).join(', ')}${more}`
}

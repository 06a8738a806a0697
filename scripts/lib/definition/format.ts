/** The format of a lab's files: lab.yaml says in which they are, and those in an older one are written anew. */
import { parseDocument, type Document } from 'yaml'
import { labFile } from '../../../renderers/shared/model/lab.ts'
import { mistake } from '../../../renderers/shared/model/mistake.ts'
import type { Finding } from '../../../renderers/renderer.ts'
import { fileKind } from './file-kind.ts'
import type { Source } from './source.ts'

/** The way from one format to the next. */
export interface Migration {
  /** What is different from then on, for whoever reads the changes. */
  readonly what: string
  /** Changes what one file says. `def`: the part of the schema that it is held against: "node", "tinc". Comments stay where their values stay. */
  change(document: Document, def: string): void
}

/** The first leads from format 1 to format 2. None was needed so far. */
export const migrations: readonly Migration[] = []

/** That of a new lab. */
export const newestFormat = newestOf(migrations)

function newestOf(all: readonly Migration[]): number {
  return all.length + 1
}

/** Of the value of lab.yaml: the first format where it names none, or nothing that could be one. */
function formatIn(value: unknown): number {
  const format = value !== null && typeof value === 'object' && 'format' in value ? value.format : undefined
  return Number.isSafeInteger(format) && Number(format) > 0 ? Number(format) : 1
}

/** What is the matter with a lab in another format than this version's: it could not be understood. Null where it is in this one. */
export function otherFormat(lab: unknown, newest = newestFormat): Finding | null {
  const format = formatIn(lab)
  if (format === newest) return null
  const message = `the lab's files are in format ${format}, and this version of quorate reads format ${newest}`
  const help =
    format > newest ? 'install the version that package.json names: npm ci' : 'update the files: npx quorate upgrade'
  return mistake('lab-format', { file: labFile, path: ['format'] }, message, help)
}

export interface Migrated {
  readonly from: number
  readonly to: number
  /** What is different now, in words. */
  readonly changes: readonly string[]
  /** Those whose text changed; none while there is a file that cannot be read: it would be left behind in the old format. */
  readonly sources: readonly Source[]
  /** Files that are no YAML, where that stands in the way. */
  readonly unread: readonly string[]
}

/** A lab's files in the newest format; none changes where they are in one that is not known yet (`from` > `to`). */
export function migrated(sources: readonly Source[], all: readonly Migration[] = migrations): Migrated {
  const to = newestOf(all)
  const lab = sources.find(({ path }) => path === labFile)
  const from = lab === undefined ? to : formatIn(documentOf(lab)?.toJS())
  const due = all.slice(from - 1)
  const isYaml = ({ path }: Source) => fileKind(path).kind === 'definition'
  const unread = due.length === 0 ? [] : sources.filter((source) => isYaml(source) && documentOf(source) === null)
  const changed = due.length === 0 || unread.length > 0 ? [] : sources.flatMap((source) => rewritten(source, due, to))
  return { from, to, changes: due.map(({ what }) => what), sources: changed, unread: unread.map(({ path }) => path) }
}

function rewritten(source: Source, due: readonly Migration[], to: number): readonly Source[] {
  const kind = fileKind(source.path)
  const document = kind.kind === 'definition' ? documentOf(source) : null
  if (kind.kind !== 'definition' || document === null) return []
  const before = textOf(document)
  for (const migration of due) migration.change(document, kind.def)
  if (source.path === labFile) document.set('format', to)
  const text = textOf(document)
  return text === before ? [] : [{ ...source, text }]
}

function documentOf({ text, fault }: Source): Document | null {
  if (fault !== undefined) return null
  const document = parseDocument(text, { merge: true })
  return document.errors.length === 0 ? document : null
}

function textOf(document: Document): string {
  return document.toString({ lineWidth: 0, flowCollectionPadding: true })
}

/** Versioning of the lab's file format. lab.yaml declares the format, and files in an older format can be migrated. */
import { parseDocument, type Document } from 'yaml'
import { labFile } from '../../../renderers/shared/model/lab.ts'
import { errorFinding } from '../../../renderers/shared/model/findings.ts'
import type { Finding } from '../../../renderers/renderer.ts'
import { asMap } from '../../../renderers/shared/collections.ts'
import { classifyLabFile } from './file-kind.ts'
import type { LabSourceFile } from './read-sources.ts'

/** The migration from one format to the next. */
export interface LabFormatMigration {
  /** Describes the change for the user who reviews it. */
  readonly description: string
  /**
   * Migrates one file. `def` is the file's schema definition, such as "node" or "tinc". A YAML comment is kept unless
   * the value it belongs to is removed.
   */
  change(document: Document, def: string): void
}

/** The first entry migrates from format 1 to format 2. None has been needed yet. */
export const labFormatMigrations: readonly LabFormatMigration[] = []

/** The format that a new lab gets. */
export const currentLabFormatVersion = labFormatMigrations.length + 1

/** Reads the format from the parsed lab.yaml. Defaults to 1 if it is missing or invalid. */
function declaredFormat(value: unknown): number {
  const { format } = asMap(value)
  return Number.isSafeInteger(format) && Number(format) > 0 ? Number(format) : 1
}

/** Returns an error if the lab's format is not the one that this version reads, otherwise null. */
export function checkLabFormatVersion(lab: unknown, newest = currentLabFormatVersion): Finding | null {
  const format = declaredFormat(lab)
  if (format === newest) return null
  const message = `the lab's files are in format ${format}, but this version of quorate reads format ${newest}`
  const help =
    format > newest
      ? 'install the version listed in package.json: npm ci'
      : 'update the files: npx --no-install quorate upgrade'
  return errorFinding('lab-format', { file: labFile, path: ['format'] }, message, help)
}

export interface LabFormatMigrationResult {
  readonly from: number
  readonly to: number
  /** The descriptions of the migrations that apply. */
  readonly changes: readonly string[]
  /** The files whose text changed. Empty if any file is unreadable, because that file would stay in the old format. */
  readonly sources: readonly LabSourceFile[]
  /** Files that block the migration because they are not valid YAML. */
  readonly invalidFiles: readonly string[]
}

/**
 * Migrates a lab's files to the current format. Nothing changes if their format is newer than this version knows
 * (`from` > `to`).
 */
export function migrateLabFiles(
  sources: readonly LabSourceFile[],
  all: readonly LabFormatMigration[] = labFormatMigrations,
): LabFormatMigrationResult {
  const to = all.length + 1
  const lab = sources.find(({ path }) => path === labFile)
  const from = lab === undefined ? to : declaredFormat(parseSource(lab)?.toJS())
  const pending = all.slice(from - 1)
  const changes = pending.map(({ description }) => description)
  const parsed: { source: LabSourceFile; document: Document; def: string }[] = []
  const invalidFiles: string[] = []
  for (const source of sources) {
    const kind = classifyLabFile(source.path)
    if (pending.length === 0 || kind.kind !== 'definition') continue
    const document = parseSource(source)
    if (document === null) invalidFiles.push(source.path)
    else parsed.push({ source, document, def: kind.def })
  }
  if (invalidFiles.length > 0) return { from, to, changes, sources: [], invalidFiles }
  const changed: LabSourceFile[] = []
  for (const { source, document, def } of parsed) {
    const style = { lineWidth: 0, flowCollectionPadding: true }
    const before = document.toString(style)
    for (const migration of pending) migration.change(document, def)
    if (source.path === labFile) document.set('format', to)
    const text = document.toString(style)
    if (text !== before) changed.push({ ...source, text })
  }
  return { from, to, changes, sources: changed, invalidFiles }
}

function parseSource({ text, readError }: LabSourceFile): Document | null {
  if (readError !== undefined) return null
  const document = parseDocument(text, { merge: true })
  return document.errors.length === 0 ? document : null
}

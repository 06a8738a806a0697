/** Builds the desired content of a bundle's files by filling their placeholders, in memory only. */
import type { Id, SerialPlaceholder, FileContent } from '../../../../renderers/renderer.ts'
import { fillEntrySecrets } from '../../bundle/entries/format.ts'
import { buildFileBytes, type SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import { findHostGeneratedKeyPairId } from '../../bundle/host-generated-keys.ts'
import type { FileManifest, LabRendering } from '../../bundle/rendering.ts'
import { selectEntryFormat } from '../../bundle/entries/pve-formats.ts'
import { mergeCoManagedFile, isCoManagedFile, sha256Hex, type LiveCoManagedFile } from './shared-entries.ts'

export interface DesiredFile {
  readonly file: FileManifest
  /** The content, or its location on the host ("keys/ID.pem"). */
  readonly source: Buffer | string
  /** SHA-256 of the content. It is stored only on the host, because a short secret could be guessed from it. */
  readonly hash: string
  /** Set for a file with a serial number, which may only increase. */
  readonly serial: FileSerialNumber | null
  /**
   * The existing file is hand-written but equivalent. `hash` is that of the existing content, which is kept
   * permanently.
   */
  readonly isHandWritten?: true
}

export interface FileSerialNumber {
  readonly id: Id
  /** The text before the number on its line. */
  readonly prefix: string
}

/**
 * `serials` has the serial numbers to write, by ID. `live` is the current content, needed for a file that other
 * programs also write.
 */
export function buildDesiredFile(
  rendering: Pick<LabRendering, 'contents'>,
  file: FileManifest,
  secrets: SecretValueProvider,
  serials: Readonly<Record<Id, number>>,
  live: LiveCoManagedFile,
): DesiredFile {
  if (isCoManagedFile(file)) {
    const hasSecrets = Object.keys(file.secrets).length > 0
    const format = selectEntryFormat(file.own)
    const entries = hasSecrets ? fillEntrySecrets(format, requireContent(rendering, file), secrets) : undefined
    const merged = mergeCoManagedFile(file, live, null, entries)
    return { file, source: merged, hash: sha256Hex(merged), serial: null }
  }
  const content = requireContent(rendering, file)
  const key = findHostGeneratedKeyPairId(content)
  if (key !== null && secrets.hashOnHost !== undefined)
    return { file, source: `keys/${key}.pem`, hash: secrets.hashOnHost(key), serial: null }
  const bytes = buildFileBytes(content, secrets, serials)
  return { file, source: bytes, hash: sha256Hex(bytes), serial: findFileSerialNumber(content) }
}

function requireContent({ contents }: Pick<LabRendering, 'contents'>, file: FileManifest): FileContent {
  const content = contents[file.content]
  if (content === undefined) throw new Error(`the rendering has no content for ${file.path}`)
  return content
}

/** Returns null if the content has no serial number. */
export function findFileSerialNumber(content: FileContent): FileSerialNumber | null {
  const index = content.findIndex((segment) => typeof segment !== 'string' && 'serial' in segment)
  if (index < 0) return null
  const before = content[index - 1]
  const prefix = typeof before === 'string' ? (before.split('\n').at(-1) ?? '') : ''
  if (prefix.trim() === '')
    throw new Error('a serial number must follow a word on the same line, so that it can be found again')
  return { id: (content[index] as SerialPlaceholder).serial, prefix }
}

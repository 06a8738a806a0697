/** The bytes a host should hold: a bundle's files with their holes filled, in memory only. */
import type { Id, SerialHole, Text } from '../../../../renderers/renderer.ts'
import { fill, type Secrets } from '../../bundle/fill.ts'
import { madeKeyIn } from '../../bundle/made-key.ts'
import type { FileManifest, Rendering } from '../../bundle/rendering.ts'
import { filledAmong, isSharedFile, sha256Of, type Live } from './shared-entries.ts'

export interface WantedFile {
  readonly file: FileManifest
  /** The bytes, or where the host keeps them: "keys/ID.pem". */
  readonly source: Buffer | string
  /** SHA-256 of the bytes: kept on the host only, for a short secret could be guessed from it. */
  readonly hash: string
  /** Of a file with a number that may only rise. */
  readonly serial: Serial | null
  /** The bytes there are somebody else's, and say the same: `hash` is theirs, and they are kept for good. */
  readonly theirs?: true
}

export interface Serial {
  readonly id: Id
  /** What stands before the number on its line. */
  readonly prefix: string
}

/** Fills one file. `serials`: by name the number to write. `live`: what is there, for a file that others write too. */
export function wantedFile(
  rendering: Pick<Rendering, 'contents'>,
  file: FileManifest,
  secrets: Secrets,
  serials: Readonly<Record<Id, number>>,
  live: Live,
): WantedFile {
  if (isSharedFile(file)) {
    const whole = filledAmong(file, live)
    return { file, source: whole, hash: sha256Of(whole), serial: null }
  }
  const content = rendering.contents[file.content]
  if (content === undefined) throw new Error(`the rendering holds no content for ${file.path}`)
  const key = madeKeyIn(content)
  if (key !== null && secrets.hashOnHost !== undefined)
    return { file, source: `keys/${key}.pem`, hash: secrets.hashOnHost(key), serial: null }
  const bytes = Buffer.from(fill(content, secrets, serials))
  return { file, source: bytes, hash: sha256Of(bytes), serial: serialOf(content) }
}

/** The number in a text that may only rise, if it has one. */
export function serialOf(content: Text): Serial | null {
  const index = content.findIndex((segment) => typeof segment !== 'string' && 'serial' in segment)
  if (index < 0) return null
  const before = content[index - 1]
  const prefix = typeof before === 'string' ? (before.split('\n').at(-1) ?? '') : ''
  if (prefix.trim() === '')
    throw new Error('a serial must stand behind a word on its own line, or nobody can find it again')
  return { id: (content[index] as SerialHole).serial, prefix }
}

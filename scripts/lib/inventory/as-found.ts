/** Files that the lab would change: they come into it as they were found, so that the first deployment changes none of them. */
import type { FoundSecret, RunningFile, RunningHost, Text } from '../../../renderers/renderer.ts'
import { maybeAsFound } from '../bundle/as-found.ts'
import { fill, type Secrets } from '../bundle/fill.ts'
import { accessFile, accessText, type Access } from '../bundle/found-access.ts'
import type { FileManifest, PartManifest, Rendering } from '../bundle/rendering.ts'
import { shownText } from '../bundle/text.ts'
import type { ComparedFile } from './compared-file.ts'
import { foundValues, valueIn } from './secrets/found-values.ts'
import { whyPrivate } from './secrets/secretive.ts'

/** A file that no repository can hold, and is left to its host. */
export interface LeftToHost {
  readonly host: string
  readonly path: string
  readonly why: string
}

export interface AsFound {
  /** For the lab's as-found/, by host and path; empty for what is left to the host, whether it has the file or not. */
  readonly texts: Readonly<Record<string, string>>
  readonly left: readonly LeftToHost[]
}

/**
 * Texts with a mark in the place of each of the lab's secrets. What one host has so, all have: their files may be made for each other. `hidden`: every
 * value that was seen. `isUnderstood`: whether every word of a file is known, so that none of them is a secret.
 */
export function asFoundOn(
  rendering: Rendering,
  hosts: readonly RunningHost[],
  files: readonly ComparedFile[],
  secrets: readonly FoundSecret[],
  hidden: readonly FoundSecret[],
  isUnderstood: (place: { readonly host: string; readonly path: string }) => boolean,
): AsFound {
  const values = foundValues(secrets)
  const written = writtenOn(rendering, hosts)
  const unready = [...written.filter(isUnready), ...written.filter((one) => !mayKeepAccess(one))]
  const others = new Set([...files.filter(isOther), ...unready.map(({ file }) => file)].map(({ path }) => path))
  const texts: Record<string, string> = {}
  const accesses: Record<string, Access> = {}
  const left: LeftToHost[] = []
  const shared = new Set<string>()
  for (const { host, part, file } of written) {
    const { path } = file
    const name = `${host.name}${path}`
    const found = host.files[path]
    if (!others.has(path) && found !== undefined && hasOtherAccess(found, file))
      accesses[name] = { mode: found.mode, owner: found.owner }
    if (!others.has(path) || shared.has(path)) continue
    if (file.store === 'pmxcfs') shared.add(path)
    texts[name] = ''
    if (found === undefined || !maybeAsFound(part, file)) continue
    const isPlain = isUnderstood({ host: host.name, path })
    const marks = marked(found, rendering.contents[file.content] ?? [], values, hidden, isPlain)
    if ('why' in marks) left.push({ host: host.name, path, why: marks.why })
    else texts[name] = marks.text
    if ('text' in marks && hasOtherAccess(found, file)) accesses[name] = { mode: found.mode, owner: found.owner }
  }
  if (Object.keys(accesses).length > 0) texts[accessFile] = accessText(accesses)
  return { texts, left }
}

/** A file that a deployment would touch. */
function isOther({ same }: ComparedFile): boolean {
  return same === 'other' || same === 'absent'
}

function hasOtherAccess({ mode, owner }: RunningFile, file: FileManifest): boolean {
  return file.store === 'disk' && (mode !== file.mode || owner !== file.owner)
}

/** A file that says the same keeps its mode and its owner, where a lab can say them. */
function mayKeepAccess({ host, part, file }: Written): boolean {
  const found = host.files[file.path]
  if (found === undefined || !hasOtherAccess(found, file)) return true
  // A script that nobody may run does nothing, whatever it says.
  const isRun = (mode: string) => (Number.parseInt(mode, 8) & 0o100) !== 0
  return maybeAsFound(part, file) && isLegalAccess(found) && isRun(found.mode) === isRun(file.mode)
}

function isLegalAccess({ mode, owner }: RunningFile): boolean {
  return /^0[0-7]{3}$/.test(mode) && /^[a-z_][a-z0-9_-]{0,31}:[a-z_][a-z0-9_-]{0,31}$/.test(owner)
}

/** To write it a deployment would ask for a package, or for a folder. */
function isUnready({ host: { missing = [] }, part: { needs } }: Written): boolean {
  return [...Object.values(needs.packages), ...needs.directories].some((path) => missing.includes(path))
}

interface Written {
  readonly host: RunningHost
  readonly part: PartManifest
  readonly file: FileManifest
}

function writtenOn(rendering: Rendering, hosts: readonly RunningHost[]): readonly Written[] {
  return hosts.flatMap((host) =>
    (rendering.hosts[host.name]?.parts ?? []).flatMap((part) => part.files.map((file) => ({ host, part, file }))),
  )
}

/** Or why it cannot be in a repository. */
function marked(
  found: RunningFile,
  wanted: Text,
  values: Secrets,
  hidden: readonly FoundSecret[],
  isPlain: boolean,
): { readonly text: string } | { readonly why: string } {
  const { text, mode, owner } = found
  if (text === '') return { why: 'it is empty' }
  if (!isLegalAccess(found)) return { why: `a lab has no file with the mode ${mode} and the owner ${owner}` }
  const known = wanted
    .flatMap((hole) => {
      const value = typeof hole !== 'string' && 'secret' in hole ? valueIn(hole, values) : null
      return value === null ? [] : [{ hole, value: value.trim() }]
    })
    // One may be the beginning of another.
    .toSorted((a, b) => b.value.length - a.value.length)
  // Never in the name of one that was found before: "password" is a password that people take.
  const pieces = known.reduce<Text>(
    (rest, { hole, value }) =>
      rest.flatMap((piece) =>
        typeof piece === 'string'
          ? piece.split(value).flatMap((part, index) => (index === 0 ? [part] : [hole, part]))
          : [piece],
      ),
    [text],
  )
  // A number is taken for no secret.
  const bare = pieces.map((piece) => (typeof piece === 'string' ? piece : '0')).join('')
  if (hidden.some(({ value }) => bare.includes(value.trim()))) return { why: 'it holds a secret of another file' }
  const why = whyPrivate({ text: bare, mode }, isPlain || bare !== text)
  if (why !== null) return { why }
  return fill(pieces, values, {}) === text ? { text: shownText(pieces) } : { why: 'its key is written in another way' }
}

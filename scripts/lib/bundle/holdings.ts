/** All contents and secrets of a lab, each held once, and the files that refer to them. */
import { servicePlace, type Finding, type Own, type SecretHole, type Text } from '../../../renderers/renderer.ts'
import { byCodeUnits, canonicalJson, sha256, sortedEntries } from './canonical.ts'
import { entriesIn, formatOf } from './entries/format.ts'
import { notDeployed } from './made-key.ts'
import type { DeclaredSecret, FileManifest, PartManifest, Rendering, Sha256 } from './rendering.ts'
import type { ServiceFile, ServicePart } from './service-part.ts'
import { normalText, secretsOf, shownText } from './text.ts'

export interface Holdings {
  /** Takes the contents and secrets of a part in; what is left refers to them. Its files are sorted by path. */
  hold(part: ServicePart): PartManifest
  /** Takes in what a part of another rendering refers to. */
  takeOver(part: PartManifest, from: Pick<Rendering, 'contents' | 'secrets'>): void
  /** All that was taken in, sorted. */
  all(): Pick<Rendering, 'contents' | 'secrets'> & { readonly findings: readonly Finding[] }
}

/** A secret without a fingerprint counts as "unset". */
export function holdings(fingerprints: Readonly<Record<string, string>>): Holdings {
  const contents = new Map<Sha256, Text>()
  const secrets = new Map<string, DeclaredSecret>()
  const findings: Finding[] = []
  const fingerprint = (id: string) => (Object.hasOwn(fingerprints, id) ? fingerprints[id] : undefined) ?? 'unset'
  const read = remembered(fingerprint)
  const declare = (part: Owned, file: Named, id: string, secret: DeclaredSecret) => {
    const before = secrets.get(id)
    if (before === undefined) secrets.set(id, secret)
    else if (before.kind !== secret.kind) findings.push(twoKinds(part, file, id, [before.kind, secret.kind]))
  }
  const fileIn = (part: ServicePart, file: ServiceFile): FileManifest => {
    const known = read(file.text)
    contents.set(known.content, known.text)
    for (const hole of known.holes) declare(part, file, hole.secret, declared(hole, fingerprint))
    return manifestOf(file, known)
  }
  return {
    hold: (part) => {
      const files = part.files.map((file) => fileIn(part, file))
      return { ...part, files: files.toSorted((a, b) => byCodeUnits(a.path, b.path)) }
    },
    takeOver: (part, from) => {
      for (const file of part.files) {
        contents.set(file.content, from.contents[file.content]!)
        for (const id of Object.keys(file.secrets)) declare(part, file, id, from.secrets[id]!)
      }
    },
    all: () => ({ contents: sortedMap(contents), secrets: sortedMap(secrets), findings }),
  }
}

type Owned = Pick<ServicePart, 'service'>
type Named = Pick<ServiceFile, 'path' | 'from'>

/** What is to be known of a text, whichever files it is the text of. */
interface ReadText {
  readonly text: Text
  readonly content: Sha256
  readonly holes: readonly SecretHole[]
  readonly secrets: FileManifest['secrets']
  /** Of the file that was last, by mode and owner: nearly always they are the same for all. */
  latest: { readonly access: string; readonly renderHash: Sha256 } | null
}

const noSecrets: FileManifest['secrets'] = Object.freeze({})

/** Reads every text once: in a full mesh every host holds the file of every other one, and many files are the same everywhere. */
function remembered(fingerprint: (id: string) => string): (text: Text) => ReadText {
  const known = new Map<Text | string, ReadText>()
  return (given) => {
    const [first] = given
    const key = given.length === 1 && typeof first === 'string' ? first : given
    const before = known.get(key)
    if (before !== undefined) return before
    const text = normalText(given)
    const holes = secretsOf(text)
    const secrets =
      holes.length === 0
        ? noSecrets
        : Object.fromEntries(holes.map((hole) => [hole.secret, declared(hole, fingerprint).fingerprint]))
    const read: ReadText = { text, content: sha256(canonicalJson(text)), holes, secrets, latest: null }
    known.set(key, read)
    return read
  }
}

function declared({ secret, kind, madeOn }: SecretHole, fingerprint: (id: string) => string): DeclaredSecret {
  if (madeOn === undefined) return { kind, fingerprint: fingerprint(secret) }
  return { kind, fingerprint: notDeployed, madeOn }
}

function manifestOf(file: ServiceFile, read: ReadText): FileManifest {
  const { text, content, secrets } = read
  const { path, mode, owner, store, from, onChange, copy, own, stays, syntax, asFound } = file
  // pmxcfs derives mode and owner from the path, so there they make no difference.
  const access = store === 'pmxcfs' ? null : [mode, owner]
  const key = access === null ? '' : `${mode} ${owner}`
  if (read.latest?.access !== key)
    read.latest = { access: key, renderHash: sha256(canonicalJson({ content, access, secrets })) }
  // Field by field: to copy an object is several times as slow, and a full mesh has very many files.
  const manifest: { -readonly [Field in keyof FileManifest]: FileManifest[Field] } = {
    path,
    mode,
    owner,
    store,
    from,
    onChange,
    content,
    secrets,
    renderHash: read.latest.renderHash,
  }
  if (asFound !== undefined) manifest.asFound = asFound
  if (syntax !== undefined) manifest.syntax = syntax
  if (stays !== undefined) manifest.stays = stays
  if (copy !== undefined) manifest.copy = copy
  if (own !== undefined) {
    manifest.own = own
    manifest.entries = entriesOf(own, text)
  }
  return manifest
}

function entriesOf(own: Own, text: Text): Readonly<Record<string, string>> {
  return Object.fromEntries(sortedEntries(Object.fromEntries(entriesIn(formatOf(own), shownText(text)))))
}

function twoKinds(part: Owned, file: Named, secret: string, kinds: readonly string[]): Finding {
  return {
    rule: 'secret-of-two-kinds',
    severity: 'error',
    at: file.from[0] ?? servicePlace(part.service),
    message: `the secret "${secret}" is used as ${kinds.join(' and as ')} (${file.path})`,
    help: 'use two secrets with different names',
  }
}

function sortedMap<T>(map: ReadonlyMap<string, T>): Readonly<Record<string, T>> {
  return Object.fromEntries([...map.keys()].toSorted().map((key) => [key, map.get(key) as T]))
}

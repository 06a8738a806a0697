/** Files that somebody wrote by hand, and that say what ours would: their hosts keep them as they are, and no unit is told anything. */
import type { Change } from '../../bundle/change.ts'
import type { Secrets } from '../../bundle/fill.ts'
import { sameMeaning } from '../../bundle/meaning/same-meaning.ts'
import type { FileManifest, Rendering } from '../../bundle/rendering.ts'
import { isSharedFile, liveOn } from './shared-entries.ts'
import { isForeign, isKnown, noSecrets, type Assessment } from './assess.ts'
import { fileIn } from './file-in.ts'
import { lookAt } from './inspect.ts'
import type { Facts, PathFact } from './facts.ts'
import type { Session } from '../host/session.ts'
import { wantedFile, type WantedFile } from './wanted.ts'

interface Candidate {
  readonly change: Change
  readonly wanted: WantedFile & { readonly source: Buffer }
  readonly there: Extract<PathFact, { readonly kind: 'file' }>
}

type Serials = Parameters<typeof wantedFile>[3]

/**
 * What was found, with these files among those that only have to be written down. Their bytes are read where their hosts' hashes do not tell: here, in
 * memory. `serials`: by name the number that is live now. Without `secrets` a file that holds one cannot be judged.
 */
export async function withEquivalent(
  session: Session,
  facts: ReadonlyMap<string, Facts>,
  target: Rendering,
  found: Assessment,
  secrets: Secrets | null,
  serials: Serials,
): Promise<Assessment> {
  const candidates = found.changes.flatMap((change) => candidateOf(facts, target, change, secrets, serials) ?? [])
  const alike = await saidThere(session, candidates)
  if (alike.length === 0) return found
  const exposed = alike.filter(({ wanted, there }) => !isNoWider(there, wanted.file))
  const taken = alike.filter((each) => !exposed.includes(each))
  const names = new Set(taken.map(({ change }) => nameOf(change)))
  const hosts = [...new Set([...Object.keys(found.kept), ...taken.map(({ change }) => change.host)])]
  const own = (host: string) => taken.filter(({ change }) => change.host === host).map(asItIs)
  return {
    ...found,
    changes: found.changes.filter((change) => !names.has(nameOf(change))),
    foreign: found.foreign.filter((name) => !names.has(name)),
    kept: Object.fromEntries(hosts.map((host) => [host, [...(found.kept[host] ?? []), ...own(host)]])),
    exposed: Object.fromEntries(exposed.map((each) => [nameOf(each.change), wayOut(each)])),
  }
}

function nameOf({ host, path }: Change): string {
  return `${host}:${path}`
}

/** Null for what we wrote ourselves: there the lab has changed. */
function candidateOf(
  facts: ReadonlyMap<string, Facts>,
  target: Rendering,
  { host, path, ...rest }: Change,
  secrets: Secrets | null,
  serials: Serials,
): Candidate | null {
  const bundle = target.hosts[host]
  const file = bundle === undefined ? null : fileIn(bundle, path)
  const there = facts.get(host)?.paths[path]
  if (file === null || isSharedFile(file) || there?.kind !== 'file' || !isTheirs(facts, file, host)) return null
  if (!isKnown(file, secrets)) return null
  const wanted = wantedFile(target, file, secrets ?? noSecrets, serials, liveOn(facts, host, file))
  const { source } = wanted
  return typeof source === 'string' ? null : { change: { host, path, ...rest }, wanted: { ...wanted, source }, there }
}

/** Also what was taken over as it was by a run that ended before its manifest was written. */
function isTheirs(facts: ReadonlyMap<string, Facts>, file: FileManifest, host: string): boolean {
  const known = facts.get(host)?.managed.find(({ path }) => path === file.path)
  if (known === undefined) return isForeign(facts, file, host)
  return known.intact === 'edited' || (known.intact === 'yes' && known.renderHash === file.renderHash)
}

/** Those of the candidates that say the same. */
async function saidThere(session: Session, candidates: readonly Candidate[]): Promise<readonly Candidate[]> {
  const unread = candidates.filter(({ wanted, there }) => !isEqual(wanted, there) && wanted.file.syntax !== undefined)
  const hosts = [...new Set(unread.map(({ change }) => change.host))]
  const asked = hosts.map(async (host) => {
    const paths = unread.filter(({ change }) => change.host === host).map(({ change }) => change.path)
    return [host, (await lookAt(host, session, [], paths)).texts] as const
  })
  const texts = new Map(await Promise.all(asked))
  return candidates.filter(({ change: { host, path }, wanted, there }) => {
    if (isEqual(wanted, there)) return true
    const text = texts.get(host)?.[path]
    return text !== undefined && sameMeaning(wanted.file.syntax, wanted.source.toString('latin1'), text)
  })
}

function isEqual({ hash }: WantedFile, { content }: Candidate['there']): boolean {
  return hash === content
}

/** Nobody may do more with it than with ours, and who has to run it can. What its readers can do less they did without until now. */
function isNoWider({ mode, owner }: Candidate['there'], file: FileManifest): boolean {
  if (file.store === 'pmxcfs') return true
  const [is, wanted] = [Number.parseInt(mode, 8), Number.parseInt(file.mode, 8)]
  return owner === file.owner && (is & ~wanted & 0o7077) === 0 && (is & 0o500) === (wanted & 0o500)
}

function wayOut({ change: { path }, wanted: { file }, there }: Candidate): string {
  const access = [
    ...(there.owner === file.owner ? [] : [`chown ${file.owner} ${path}`]),
    ...(there.mode === file.mode ? [] : [`chmod ${file.mode} ${path}`]),
  ]
  return `it says what would be written, but is ${there.mode} ${there.owner} instead of ${file.mode} ${file.owner}; after "${access.join(' && ')}" there it is taken over as it is`
}

function asItIs({ wanted, there }: Candidate): WantedFile {
  const { mode, owner, content } = there
  const access = wanted.file.store === 'pmxcfs' ? {} : { mode, owner }
  const own = { ...wanted, file: { ...wanted.file, ...access }, hash: content }
  return isEqual(wanted, there) ? own : { ...own, theirs: true }
}

/** Our entries in files that others write too: what they say on the hosts, and what such a file is with ours put into it. */
import { createHash } from 'node:crypto'
import type { Own } from '../../../../renderers/renderer.ts'
import { entriesIn, formatOf } from '../../bundle/entries/format.ts'
import { isSameFile } from '../../bundle/guest-file.ts'
import { agreeOn } from '../../bundle/entries/merge-entry.ts'
import { merged, type Versions } from '../../bundle/entries/merged.ts'
import type { Bundle, FileManifest } from '../../bundle/rendering.ts'
import { sharing } from './stores.ts'
import { fileIn } from './file-in.ts'
import { lookAt } from './inspect.ts'
import type { Facts, Managed } from './facts.ts'
import type { Session } from '../host/session.ts'

/** A file as it stands on a host. */
export interface Live {
  /** One character per byte; empty where there is no file. */
  readonly text: string
  /** Entries that hosts were given there before. */
  readonly names: ReadonlySet<string>
  /** What these entries said. */
  readonly previous?: Versions
}

export type SharedManifest = FileManifest & { readonly own: Own }

export function isSharedFile(file: FileManifest): file is SharedManifest {
  return file.own !== undefined
}

/** Whether nothing is to be written, or missed, as long as there is no such file. */
export function waits(file: FileManifest | null): boolean {
  return file?.own?.by === 'keys' && file.own.waits === true
}

/** The whole file as it should be. `leaves`: with none of our entries any more. */
export function filledAmong(file: SharedManifest, live: Live, leaves: 'leaves' | null = null): Buffer {
  const ours = leaves === null ? entriesOf(file) : new Map<string, string>()
  const names = new Set([...live.names, ...(leaves === null ? namesOf(file) : entriesOf(file).keys())])
  const previous = leaves === null ? live.previous : ownVersions(file, live)
  return Buffer.from(merged(formatOf(file.own), live.text, names, ours, previous), 'latin1')
}

export function liveOn(facts: ReadonlyMap<string, Facts>, host: string, file: FileManifest): Live {
  const { path, store, own } = file
  const goes = own?.by === 'keys' ? own.goes : undefined
  const isOurs = (name: string) =>
    goes === undefined || entriesOf(file).has(name) || goes.some((start) => name.startsWith(start))
  const asked = store === 'pmxcfs' ? sharing(facts, host) : [facts.get(host)]
  const written = asked.filter((fact) => fact?.managed.some((each) => isSameFile(each.path, path)))
  const files = written.flatMap((fact) => filesOf(fact?.manifest, path))
  const previous = versionsIn(files, isOurs)
  return { text: facts.get(host)?.texts[path] ?? '', names: new Set(previous.keys()), previous }
}

function versionsIn(files: readonly FileManifest[], isOurs: (name: string) => boolean = () => true): Versions {
  const versions = new Map<string, readonly string[]>()
  for (const [name, text] of files.flatMap((file) => [...entriesOf(file)]))
    if (isOurs(name)) versions.set(name, [...new Set([...(versions.get(name) ?? []), text])])
  return versions
}

/** Our entries as they were deployed, and as `file` has them. */
export function ownVersions(file: FileManifest, { previous = new Map() }: Pick<Live, 'previous'>): Versions {
  const own = [...entriesOf(file)].map(([name, text]) => [name, [...(previous.get(name) ?? []), text]] as const)
  return new Map([...previous, ...own])
}

/** Of our entries, and of those that go when ours come. */
export function namesOf(file: SharedManifest): readonly string[] {
  return [...entriesOf(file).keys(), ...Object.keys(replacedBy(file.own))]
}

/** Entries that somebody else has put there under a name of ours, and in which a setting of ours differs; and those that ours would replace, and that say more. */
export function claimedBy(file: SharedManifest, { text, names }: Live): readonly string[] {
  if (file.own.by === 'keys' && file.own.goes !== undefined) return []
  const format = formatOf(file.own)
  const [ours, there] = [entriesOf(file), entriesIn(format, text)]
  const claimed = [...ours].flatMap(([name, wanted]) => {
    const is = there.get(name)
    return is === undefined || names.has(name) || agreeOn(format, is, wanted, [wanted]) ? [] : [name]
  })
  const richer = Object.entries(replacedBy(file.own)).filter(([name, property]) => {
    const said = new Set([...ours.values()].flatMap((section) => itemsOf(section, property)))
    return (
      !ours.has(name) && !names.has(name) && itemsOf(there.get(name) ?? '', property).some((item) => !said.has(item))
    )
  })
  return [...claimed, ...richer.map(([name]) => name)]
}

function replacedBy(own: Own): Readonly<Record<string, string>> {
  return own.by === 'sections' ? (own.replaces ?? {}) : {}
}

/** "\tresources vm:101,ct:102". */
function itemsOf(section: string, property: string): readonly string[] {
  const line = section.split('\n').find((each) => each.trim().split(/\s+/)[0] === property)
  return (line ?? '')
    .trim()
    .slice(property.length)
    .split(/[,;\s]+/)
    .filter((item) => item !== '')
}

/** Whether two texts of the file agree on these entries. Of an entry in `ours`, only the settings that it has there count. */
export function isSameAmong(own: Own, one: string, other: string, names: Iterable<string>, ours: Versions): boolean {
  const format = formatOf(own)
  const [a, b] = [entriesIn(format, one), entriesIn(format, other)]
  return [...names].every((name) => {
    const [first, second] = [a.get(name), b.get(name)]
    if (first === undefined || second === undefined) return first === second
    return agreeOn(format, first, second, ours.get(name) ?? [first, second])
  })
}

/** Our entries, as a text of the file's own form. */
export function ownText(file: SharedManifest): string {
  return formatOf(file.own).print([...entriesOf(file)])
}

/** Of a file's text the entries of these names; the value of what is called a password, a secret or a token is left out. */
export function shownAmong(own: Own, text: string, names: ReadonlySet<string>): string {
  const format = formatOf(own)
  const shown = [...entriesIn(format, text)]
    .filter(([name]) => names.has(name))
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
  return format.print(shown).replaceAll(/^(\s*\S*(?:password|secret|token)\S*?:?[ \t]+)\S.*$/gim, '$1<not shown>')
}

export function sha256Of(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}

/**
 * The host only knows whether a file's bytes are those that it was given: others may have written theirs since. Where they are not, our entries are
 * looked at. What is on pmxcfs and in no manifest any more has gone by another host.
 */
export async function judged(session: Session, facts: Facts): Promise<Facts> {
  const { host, manifest } = facts
  if (manifest === null) return facts
  const fileOf = ({ path }: Managed) => filesOf(manifest, path)[0]
  const isGone = ({ path, store, intact }: Managed) => {
    const file = fileIn(manifest, path)
    return store === 'pmxcfs' && (file === null || (intact === 'missing' && waits(file)))
  }
  const managed = facts.managed.filter((each) => !isGone(each))
  const unread = managed.filter((each) => each.intact === 'edited' && fileOf(each) !== undefined)
  const missing = unread.map(({ path }) => path).filter((path) => facts.texts[path] === undefined)
  const texts =
    missing.length === 0 ? facts.texts : { ...facts.texts, ...(await lookAt(host, session, [], missing)).texts }
  const isIntact = (each: Managed) => {
    const file = fileOf(each)
    if (file === undefined || each.intact !== 'edited') return false
    return isSameAmong(file.own, texts[each.path] ?? '', ownText(file), entriesOf(file).keys(), versionsIn([file]))
  }
  return { ...facts, texts, managed: managed.map((each) => (isIntact(each) ? { ...each, intact: 'yes' } : each)) }
}

function filesOf(bundle: Bundle | null | undefined, path: string): readonly SharedManifest[] {
  const file = bundle === null || bundle === undefined ? null : fileIn(bundle, path)
  return file !== null && isSharedFile(file) ? [file] : []
}

function entriesOf({ entries = {} }: FileManifest): ReadonlyMap<string, string> {
  return new Map(Object.entries(entries))
}

/** What hosts show of themselves, against what is pinned for them. */
import pLimit from 'p-limit'
import { entriesOf } from '../../bundle/entry.ts'
import type { Rendering, Way } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import { placeOf, type KnownHosts } from '../ssh/known-hosts.ts'
import type { Pin } from './known-hosts-lines.ts'
import type { Shown } from '../ssh/key-reader.ts'

export interface HostKeys {
  readonly host: string
  /** Everywhere that a deployer may come in by. */
  readonly places: readonly Place[]
  /** Keys that the host shows, and that nobody is to trust. */
  readonly revoked: readonly Buffer[]
}

export interface Place {
  /** As known_hosts names it. */
  readonly name: string
  readonly shown: readonly Buffer[]
  /** Why nobody answered there; null where somebody did. */
  readonly why: string | null
  /** Those that are not revoked. */
  readonly pinned: readonly Buffer[]
}

/** pinned: deployers know it everywhere; new: not everywhere yet; changed: a key is pinned that it does not show; away: nobody answers. */
export type Standing = 'pinned' | 'new' | 'changed' | 'away'

/** Hosts asked at the same time. */
const atOnce = 32

/** Asks the hosts, side by side, for their keys. That one does not answer is an answer, too. */
export async function askForKeys(
  { hosts }: Rendering,
  names: readonly string[],
  read: (host: string, way: Way) => Promise<readonly Shown[]>,
): Promise<ReadonlyMap<string, readonly Shown[]>> {
  const limit = pLimit(atOnce)
  const ask = async (host: string, way: Way) =>
    await read(host, way).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      return entriesOf(way).map((entry): Shown => ({ entry, keys: [], why: error.failure.what }))
    })
  const asked = names.flatMap((name) => hosts[name] ?? [])
  return new Map(
    await Promise.all(asked.map(({ host, way }) => limit(async () => [host, await ask(host, way)] as const))),
  )
}

export function hostKeys(host: string, shown: readonly Shown[], known: KnownHosts): HostKeys {
  const judged = shown.map(({ entry: { address, port }, keys, why }) => {
    const { keys: pinned, judge } = known.keysFor(address, port)
    const isRevoked = (key: Buffer) => judge(key) === 'revoked'
    const place = { name: placeOf(address, port), shown: keys, why, pinned: pinned.filter((key) => !isRevoked(key)) }
    return { place, revoked: keys.filter(isRevoked) }
  })
  return { host, places: judged.map(({ place }) => place), revoked: judged.flatMap(({ revoked }) => revoked) }
}

/** Every key that the host shows, each once. */
export function shownBy({ places }: Pick<HostKeys, 'places'>): readonly Buffer[] {
  const all = places.flatMap(({ shown }) => shown)
  return all.filter((key, index) => all.findIndex((other) => other.equals(key)) === index)
}

/** Pins whose key the host does not show any more. A place where nobody answers is judged by the others. */
export function outdated(keys: HostKeys): readonly Pin[] {
  const anywhere = shownBy(keys)
  if (anywhere.length === 0) return []
  return keys.places.flatMap(({ name, shown, why, pinned }) =>
    pinned
      .filter((key) => !includes(why === null ? shown : anywhere, key))
      .map((key) => ({ host: keys.host, place: name, key })),
  )
}

export function standingOf(keys: HostKeys): Standing {
  if (outdated(keys).length > 0) return 'changed'
  if (keys.places.every(({ why }) => why !== null)) return 'away'
  return keys.places.every(({ pinned }) => pinned.length > 0) ? 'pinned' : 'new'
}

export function includes(keys: readonly Buffer[], key: Buffer): boolean {
  return keys.some((other) => other.equals(key))
}

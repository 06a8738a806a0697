/** What hosts do not hold as the definition says, told from their own lists of files: for what no rollout was planned for. */
import { compare } from '../../bundle/compare.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { driftOf } from './assess.ts'
import type { Facts } from './facts.ts'

/** A file that is not as the definition has it, and whose it is; null where it is nobody's any more. */
export interface Differing {
  readonly host: string
  readonly path: string
  readonly service: string | null
}

/** Files that a host was given otherwise or not at all, that it is to lose, and those that somebody changed there. */
export function differing(facts: ReadonlyMap<string, Facts>, target: Rendering): readonly Differing[] {
  const held = Object.fromEntries([...facts].flatMap(([host, { manifest }]) => (manifest ? [[host, manifest]] : [])))
  // Which key was made on a host a rendering does not say: that alone makes no file another one.
  const changes = compare({ hosts: held }, target).filter(({ before, after }) => before !== after)
  const known = new Set(changes.map(({ host, path }) => `${host}:${path}`))
  const edited = driftOf(facts).filter(({ host, path }) => !known.has(`${host}:${path}`))
  const serviceOf = (host: string, path: string) =>
    target.hosts[host]?.parts.find(({ files }) => files.some((file) => file.path === path))?.service ?? null
  return [...changes, ...edited.map(({ host, path }) => ({ host, path, service: serviceOf(host, path) }))]
}

/** In words; null where the host is up to date. `all`: what differs there. */
export function notUpToDate({ manifest }: Facts, all: readonly Differing[]): string | null {
  const [first, ...more] = all
  if (first === undefined) return null
  if (manifest === null) return 'not deployed yet'
  return `not up to date: ${more.length === 0 ? first.path : `${all.length} files`}`
}

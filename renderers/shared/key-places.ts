/** Tells the user where a key belongs that is written at the wrong level of its file. */
import { joinWithOr } from './words.ts'

/** Stand for a name that the user chooses, and for a position in a list. */
export const anyName = 'NAME'
export const anyIndex = '[N]'

export interface KeyPlace {
  /** The path of the map that takes the key. */
  readonly parent: readonly string[]
  /** What the key is called there. */
  readonly key: string
  /** Set if the map passes its keys on to Proxmox VE. */
  readonly isOption?: true
}

/** The number of levels that the path `from` has in common with the place. */
export function countSharedLevels(from: readonly string[], { parent }: KeyPlace): number {
  const end = parent.findIndex((step, depth) => depth >= from.length || (step !== from[depth] && !isPlaceholder(step)))
  return end === -1 ? parent.length : end
}

function isPlaceholder(step: string): boolean {
  return step === anyName || step === anyIndex
}

/** Returns the places that are the fewest levels away from the map at `from`, with the names that its path has. */
export function findNearestPlaces(key: string, from: readonly string[], places: readonly KeyPlace[]): KeyPlace[] {
  const found: { place: KeyPlace; distance: number }[] = []
  for (const place of places) {
    const shared = countSharedLevels(from, place)
    const up = from.length - shared
    const down = place.parent.slice(shared)
    const distance = up + down.length
    // What is written for one disk was not meant for a NIC.
    const isOtherItem = up > (from.at(-1) === 'options' ? 2 : 1) && down.some(isPlaceholder)
    if (isOtherItem || (distance === 0 && place.key === key)) continue

    const known = from.slice(0, shared).map((step, depth) => (place.parent[depth] === anyIndex ? `[${step}]` : step))
    found.push({ place: { ...place, parent: [...known, ...down] }, distance })
  }

  const shortest = Math.min(...found.map(({ distance }) => distance))
  return found.filter(({ distance }) => distance === shortest).map(({ place }) => place)
}

/** `places` is a result of `findNearestPlaces`. Returns null if it is empty. */
export function formatMoveHelp(key: string, from: readonly string[], places: readonly KeyPlace[]): string | null {
  if (places.length === 0) return null
  if (places.some((place) => place.key !== key))
    return `use ${joinWithOr(places.map((place) => formatPath([...place.parent, place.key])))}`

  const targets = places.map(({ parent }) => {
    if (parent.length === 0) return `to the top level, beside "${from[0]}"`
    return `${parent.length < from.length ? 'directly ' : ''}under ${formatPath(parent)}`
  })
  const note = places.every(({ isOption }) => isOption) ? ", which takes Proxmox VE's own keys" : ''
  return `move it ${joinWithOr(targets)}${note}`
}

function formatPath(path: readonly string[]): string {
  return path.join('.').replaceAll('.[', '[')
}

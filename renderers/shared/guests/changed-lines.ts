/** Compares two versions of a guest's lines. A step's restart and the plan's sentences both start from this list. */
import { unique } from '../collections.ts'
import { parseGuestKey, type GuestKey } from './keys.ts'
import type { GuestLines } from './kind.ts'

export interface ChangedLine extends GuestKey {
  /** Undefined if the line is added. */
  readonly old: string | undefined
  /** Undefined if the line leaves the lab. */
  readonly next: string | undefined
}

/** In the order of `next`, followed by the lines that leave. */
export function listChangedLines(old: GuestLines, next: GuestLines): readonly ChangedLine[] {
  return unique([...next.keys(), ...old.keys()])
    .filter((key) => old.get(key) !== next.get(key))
    .map((key) => ({ ...parseGuestKey(key), old: old.get(key), next: next.get(key) }))
}

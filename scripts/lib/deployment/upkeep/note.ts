/** What a host remembers of updates, in /var/lib/quorate/upkeep/note: all that another run needs to go on. */
import { garbled } from '../host/garbled.ts'
import type { HeldUpdate } from './pending.ts'

/** Times, and rounds by when they began: milliseconds since 1970. */
export interface Note {
  /** The round whose packages wait here. */
  readonly kept?: number | undefined
  /** The last round that was finished here. */
  readonly round?: number | undefined
  /** When it last got packages, and when it was last known to lack none. */
  readonly updated?: number
  readonly current?: number
  readonly restarted?: number
  /** The start of the host at which a restart was left for later. */
  readonly restartDue?: string | undefined
  /** It did not boot, and is only tried again with --retry-kernel. */
  readonly badKernel?: string | undefined
  /** Updates that the last round left out. */
  readonly held?: readonly HeldUpdate[] | undefined
  /** Written before anything is touched, and taken out when all is healthy again. */
  readonly turn?: OpenTurn | undefined
}

export interface OpenTurn {
  /** The start of the host before its turn. */
  readonly boot: string
  /** Units that had failed before. */
  readonly failed: readonly string[]
  /** Guests that ran here: those that HA looks after, and the others. */
  readonly managed: readonly number[]
  readonly guests: readonly number[]
  /** By name, the versions that were planned of programs that no package brings. */
  readonly programs?: Readonly<Record<string, string>>
  /** Its guests may be shut down. */
  readonly isCleared?: boolean
  /** What it was told to restart with. */
  readonly kernel?: string
}

export function noteIn(host: string, text: string): Note {
  try {
    const note = JSON.parse(text) as Note
    const { kept = 0, round = 0, updated = 0, restarted = 0, turn } = note
    const numbers = [
      kept,
      round,
      updated,
      restarted,
      ...(turn === undefined ? [] : [...turn.guests, ...turn.managed, turn.failed.length]),
    ]
    if (!numbers.every(Number.isFinite)) throw new Error('not a number')
    return note
  } catch (error) {
    const next = `see that ${host} is not in maintenance and that its guests run, and remove the file`
    throw garbled(host, '/var/lib/quorate/upkeep/note is damaged', error, next)
  }
}

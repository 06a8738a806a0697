/** Options shared by several commands. */
import type { StopConditions } from '../lib/hosts/stop.ts'
import type { Clock } from '../lib/clock.ts'
import { usageError } from '../lib/failure.ts'

export interface LabCommandOptions {
  /** The lab's folder. */
  readonly lab: string
  readonly json: boolean
}

/** Options of a command that connects to hosts. */
export interface HostCommandOptions extends LabCommandOptions, InterruptibleOptions {
  readonly identity?: string
  readonly knownHosts?: string
}

/** Set by the command line for a run with --apply. */
export type InterruptibleOptions = Pick<StopConditions, 'interruption'>

/** Options of a command that takes the name of a secret. */
export interface SecretCommandOptions extends LabCommandOptions {
  /** Positional argument: the secret's name. */
  readonly positionals: readonly string[]
}

export interface TimeLimitOptions {
  /** Minutes, as the user wrote them. Absent or empty if there is no limit. */
  readonly timeLimit?: string
}

/** Returns the time after which the run starts no further work. Throws a FailureError (exit 2) for an invalid limit. */
export function parseTimeLimit({ timeLimit = '' }: TimeLimitOptions, clock: Clock): { readonly stopAt?: number } {
  if (timeLimit === '') return {}
  if (/^[1-9]\d{0,5}$/.test(timeLimit)) return { stopAt: clock.now() + Number(timeLimit) * 60_000 }
  throw usageError('usage', '--time-limit or QUORATE_TIME_LIMIT', {
    what: `${JSON.stringify(timeLimit)} is not a number of minutes`,
    next: 'use a whole number, for example --time-limit 240',
  })
}

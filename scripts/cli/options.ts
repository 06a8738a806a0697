/** Options shared by several commands. */
import type { StopConditions } from '../lib/hosts/stop.ts'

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

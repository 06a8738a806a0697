/** A terminal that masks registered secrets in its output. */
import { createSecretMatcher, type KnownSecret } from '../lib/deployment/secrets/mask.ts'
import type { Terminal } from './terminal.ts'

export interface RedactingTerminal extends Terminal {
  /** Masks these secrets, in all their encodings, in any further output. */
  hide(secrets: readonly KnownSecret[]): void
  /** Registers files and folders to be scanned for secrets after the run. */
  search(paths: readonly string[]): void
  readonly hidden: readonly KnownSecret[]
  readonly searched: readonly string[]
}

/** Returns the terminal unchanged if it already redacts, so that all its users share one list of secrets. */
export function createRedactingTerminal(terminal: Terminal): RedactingTerminal {
  if ('hide' in terminal) return terminal as RedactingTerminal
  const hidden: KnownSecret[] = []
  const searched: string[] = []
  let matcher = createSecretMatcher(hidden)
  return {
    colour: terminal.colour,
    columns: terminal.columns,
    live: terminal.live,
    out: (text) => terminal.out(matcher.mask(text)),
    note: (text) => terminal.note(matcher.mask(text)),
    hide(secrets) {
      hidden.push(...secrets)
      matcher = createSecretMatcher(hidden)
    },
    search: (paths) => void searched.push(...paths),
    hidden,
    searched,
  }
}

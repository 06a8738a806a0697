/** A terminal that masks registered secrets in its output. */
import { createSecretMasker, type SecretValueToMask } from '../lib/deployment/secrets/mask.ts'
import type { TerminalOutput } from './terminal.ts'

export interface RedactingTerminal extends TerminalOutput {
  /** Masks these secrets, in all their encodings, in any further output. */
  hide(secrets: readonly SecretValueToMask[]): void
  /** Registers files and folders to be scanned for secrets after the run. */
  search(paths: readonly string[]): void
  readonly hidden: readonly SecretValueToMask[]
  readonly searched: readonly string[]
}

/** Returns the terminal unchanged if it already redacts, so that all its users share one list of secrets. */
export function createRedactingTerminal(terminal: TerminalOutput): RedactingTerminal {
  if ('hide' in terminal) return terminal as RedactingTerminal
  const hidden: SecretValueToMask[] = []
  const searched: string[] = []
  let matcher = createSecretMasker(hidden)
  return {
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    columns: terminal.columns,
    live: terminal.live,
    out: (text) => terminal.out(matcher.mask(text)),
    note: (text) => terminal.note(matcher.mask(text)),
    hide(secrets) {
      hidden.push(...secrets)
      matcher = createSecretMasker(hidden)
    },
    search: (paths) => void searched.push(...paths),
    hidden,
    searched,
  }
}

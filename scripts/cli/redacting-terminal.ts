/** A terminal that masks registered secrets in its output. */
import { createSecretMasker, type SecretValueToMask } from '../lib/secrets/mask.ts'
import type { TerminalOutput } from './terminal.ts'

export interface RedactingTerminal extends TerminalOutput {
  /** Masks these secrets, in all their encodings, in any further output. */
  maskSecrets(secrets: readonly SecretValueToMask[]): void
  /** Registers files and folders to be scanned for secrets after the run. */
  addPathsToScan(paths: readonly string[]): void
  readonly maskedSecrets: readonly SecretValueToMask[]
  readonly pathsToScan: readonly string[]
}

/** Returns the terminal unchanged if it already redacts, so that all its users share one list of secrets. */
export function createRedactingTerminal(terminal: TerminalOutput): RedactingTerminal {
  if ('maskSecrets' in terminal) return terminal as RedactingTerminal
  const maskedSecrets: SecretValueToMask[] = []
  const pathsToScan: string[] = []
  let matcher = createSecretMasker(maskedSecrets)
  return {
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    columns: terminal.columns,
    live: terminal.live,
    out: (text) => terminal.out(matcher.mask(text)),
    note: (text) => terminal.note(matcher.mask(text)),
    maskSecrets(secrets) {
      maskedSecrets.push(...secrets)
      matcher = createSecretMasker(maskedSecrets)
    },
    addPathsToScan: (paths) => void pathsToScan.push(...paths),
    maskedSecrets,
    pathsToScan,
  }
}

/** Masks secrets in a command's output, and records what the process writes, so that it can be scanned for leaks. */
import { createSecretMasker, type SecretValueToMask } from '../lib/secrets/mask.ts'
import type { ScannedOutput } from '../lib/secrets/leaks.ts'
import type { TerminalOutput } from './terminal.ts'
import { createValueHider } from '../../renderers/shared/plaintext-secrets/hide-secrets.ts'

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
  const plaintextValues: string[] = []
  let hide = createValueHider(plaintextValues)
  const redact = (text: string) => hide(matcher.mask(text))
  return {
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    columns: terminal.columns,
    live: terminal.live,
    printedWarnings: terminal.printedWarnings ?? new Set(),
    out: (text) => terminal.out(redact(text)),
    note: (text) => terminal.note(redact(text)),
    redact,
    hideValues(values) {
      plaintextValues.push(...values)
      hide = createValueHider(plaintextValues)
    },
    maskSecrets(secrets) {
      maskedSecrets.push(...secrets)
      matcher = createSecretMasker(maskedSecrets)
    },
    addPathsToScan: (paths) => void pathsToScan.push(...paths),
    maskedSecrets,
    pathsToScan,
  }
}

/** The subset of process.stdout that the recorder needs. */
export interface RecordableOutputStream {
  write(chunk: string | Uint8Array, ...rest: unknown[]): boolean
}

/**
 * Matches the "::add-mask::" commands that register a secret with the GitHub Actions runner. The runner removes these
 * lines from the log.
 */
const addMaskCommand = /^::add-mask::.*$/gm

/** Starts recording the streams, which are keyed by display name. Returns a function that gives the output so far. */
export function startRecordingProcessOutput(
  streams: Readonly<Record<string, RecordableOutputStream>>,
): () => readonly ScannedOutput[] {
  const recordings = Object.entries(streams).map(([name, stream]) => {
    const chunks: Uint8Array[] = []
    const write = stream.write.bind(stream)
    stream.write = (chunk, ...rest) => {
      chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk)
      return write(chunk, ...rest)
    }
    return { name, text: () => Buffer.concat(chunks).toString('utf8').replaceAll(addMaskCommand, '') }
  })
  return () => recordings.map(({ name, text }) => ({ name, text: text() }))
}

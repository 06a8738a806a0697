/** Writes the file of --save-json. */
import { writeFileSync } from 'node:fs'
import { failed } from '../lib/failure.ts'
import { formatJsonLine } from './print-result.ts'
import type { TerminalOutput } from './terminal.ts'

/** Throws a FailureError (exit 2) if the file cannot be written. */
export function saveJson(terminal: TerminalOutput, file: string, document: object): void {
  const text = formatJsonLine(terminal, document)
  writeJsonFile(file, terminal.redact?.(text) ?? text)
}

/** Empties the file, as a shell's ">" would, so that a command that fails leaves no earlier document. */
export function clearSavedJson({ saveJson: file }: { readonly saveJson?: string }): void {
  if (file !== undefined) writeJsonFile(file, '')
}

function writeJsonFile(file: string, text: string): void {
  try {
    writeFileSync(file, text)
  } catch (cause) {
    const what = `the file cannot be written: ${cause instanceof Error ? cause.message : String(cause)}`
    const next = 'give --save-json a file in an existing folder'
    throw failed('usage', file, { what, now: 'nothing was printed', next, exit: 2, cause })
  }
}

/** The "output" records of host-script/traffic.sh. */
import { clipped } from '../host/clip.ts'
import { text, type Fields } from '../host/host-side.ts'

/** A host did not answer a question about its traffic, or its answer cannot be parsed. */
export class UnreadableError extends Error {
  override readonly name = 'UnreadableError'
}

/** What the command printed; null if the host did not run it. Throws an UnreadableError if it failed. `title`: the command, for messages. */
export function optionalOutput(records: readonly Fields[], name: string, title: string): string | null {
  const record = records.find(([kind, key]) => kind === 'output' && key === name)
  if (record === undefined) return null
  const [, , exit, stdout, stderr] = record
  if (exit === '0' && stderr !== undefined) return decode(stdout)
  const reason = clipped(decode(stderr).trim(), 200)
  throw new UnreadableError(`${title} failed (exit ${exit})${reason === '' ? '' : `: ${reason}`}`)
}

/** The same for a command that the host always runs. */
export function requiredOutput(records: readonly Fields[], name: string, title: string): string {
  const output = optionalOutput(records, name, title)
  if (output === null) throw new UnreadableError(`the output of ${title} is missing`)
  return output
}

function decode(field: string | undefined): string {
  return field === '-' ? '' : text(field)
}

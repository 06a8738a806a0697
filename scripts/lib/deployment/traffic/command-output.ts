/** The "output" records of host-script/traffic.sh. */
import { clipped } from '../host/clip.ts'
import type { NamedOutputs } from '../host/client/traffic.ts'

/** A host did not answer a question about its traffic, or its answer cannot be parsed. */
export class UnreadableError extends Error {
  override readonly name = 'UnreadableError'
}

/** What the command printed; null if the host did not run it. Throws an UnreadableError if it failed. `title`: the command, for messages. */
export function optionalOutput(outputs: NamedOutputs, name: string, title: string): string | null {
  const output = outputs.find((each) => each.name === name)
  if (output === undefined) return null
  const { exit, stdout, stderr } = output
  if (exit === 0) return stdout
  const reason = clipped(stderr.trim(), 200)
  throw new UnreadableError(`${title} failed (exit ${exit})${reason === '' ? '' : `: ${reason}`}`)
}

/** The same for a command that the host always runs. */
export function requiredOutput(outputs: NamedOutputs, name: string, title: string): string {
  const output = optionalOutput(outputs, name, title)
  if (output === null) throw new UnreadableError(`the output of ${title} is missing`)
  return output
}

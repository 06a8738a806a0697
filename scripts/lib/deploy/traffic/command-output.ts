/** Reads the "output" records of host-script/traffic.sh. */
import { truncateOutput } from '../../hosts/truncate-output.ts'
import type { NamedCommandOutputs } from '../../hosts/client/inspection.ts'

/** A host did not respond to a query about its traffic, or the response cannot be parsed. */
export class HostNetworkQueryError extends Error {
  override readonly name = 'HostNetworkQueryError'
}

/**
 * Returns the command's output, or null if the host did not run it. Throws a HostNetworkQueryError if the command
 * failed. `title` names the command in messages.
 */
export function optionalCommandOutput(outputs: NamedCommandOutputs, name: string, title: string): string | null {
  const output = outputs.find((each) => each.name === name)
  if (output === undefined) return null
  const { exit, stdout, stderr } = output
  if (exit === 0) return stdout
  const reason = truncateOutput(stderr.trim(), 200)
  throw new HostNetworkQueryError(`${title} failed (exit ${exit})${reason === '' ? '' : `: ${reason}`}`)
}

/** Like optionalCommandOutput, but also throws if the host did not run the command. */
export function requiredCommandOutput(outputs: NamedCommandOutputs, name: string, title: string): string {
  const output = optionalCommandOutput(outputs, name, title)
  if (output === null) throw new HostNetworkQueryError(`the output of ${title} is missing`)
  return output
}

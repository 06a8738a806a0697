/** The output of `ip -o addr show`. */
import { requiredOutput, UnreadableError } from './command-output.ts'
import type { NamedOutputs } from '../host/client/traffic.ts'

export interface InterfaceAddress {
  readonly interface: string
  readonly ip: string
  /** The directly connected subnet, as an address with its prefix. */
  readonly subnet: string
}

/** The addresses in a host's answer. Throws an UnreadableError if there are none. */
export function parseAddresses(outputs: NamedOutputs): readonly InterfaceAddress[] {
  const output = requiredOutput(outputs, 'addresses', '"ip -o addr show"')
  const lines = output.matchAll(/^\d+: (\S+)\s+inet6? ([\da-f.:]+)(\/\d+)?(?: peer ([\da-f.:/]+))?/gm)
  const addresses = Array.from(lines, ([, name = '', ip = '', prefix = '', peer]) => ({
    interface: name,
    ip,
    subnet: peer ?? `${ip}${prefix}`,
  }))
  if (addresses.length === 0) throw new UnreadableError('"ip -o addr show" lists no address')
  return addresses
}

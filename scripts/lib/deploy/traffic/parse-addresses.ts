/** Parses the output of `ip -o addr show`. */
import type { NamedCommandOutputs } from '../../hosts/client/inspection.ts'
import { requiredCommandOutput, HostNetworkQueryError } from './command-output.ts'

export interface LiveInterfaceAddress {
  readonly interface: string
  readonly ip: string
  /** The directly connected subnet, as an address with its prefix. */
  readonly subnet: string
}

/** Throws a HostNetworkQueryError if the host's response contains no address. */
export function parseInterfaceAddresses(outputs: NamedCommandOutputs): readonly LiveInterfaceAddress[] {
  const output = requiredCommandOutput(outputs, 'addresses', '"ip -o addr show"')
  const lines = output.matchAll(/^\d+: (\S+)\s+inet6? ([\da-f.:]+)(\/\d+)?(?: peer ([\da-f.:/]+))?/gm)
  const addresses = Array.from(lines, ([, name = '', ip = '', prefix = '', peer]) => ({
    interface: name,
    ip,
    subnet: peer ?? `${ip}${prefix}`,
  }))
  if (addresses.length === 0) throw new HostNetworkQueryError('"ip -o addr show" lists no address')
  return addresses
}

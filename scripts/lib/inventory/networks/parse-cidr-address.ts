import type { InterfaceAddress } from '../../../../renderers/renderer.ts'
import { parseIpAddress } from '../../definition/ip-address.ts'

/**
 * Parses an address such as "10.0.0.1/24" into a one-element list. The list is empty if the text is not an address with
 * a prefix length.
 */
export function parseCidrAddress(text: string): readonly InterfaceAddress[] {
  const address = parseIpAddress(text)
  if (address === null || address.prefix === null) return []
  return [{ ip: address.ip, prefix: address.prefix, family: address.family }]
}

import type { Address } from '../../../../renderers/renderer.ts'
import { readAddress } from '../../definition/address.ts'

/** "10.0.0.1/24" as a lab has it; none for what is no address with a prefix. */
export function withPrefix(text: string): readonly Address[] {
  const address = readAddress(text)
  if (address === null || address.prefix === null) return []
  return [{ ip: address.ip, prefix: address.prefix, family: address.family }]
}

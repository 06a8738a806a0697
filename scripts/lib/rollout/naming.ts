/** Texts of a rendering that name an address which a group holds. */
import type { Group, Text } from '../../../renderers/renderer.ts'
import type { Rendering, Sha256 } from '../bundle/rendering.ts'

/** Addresses that move with the group's members, or that only one of them has. */
export function addressesOf({ offers = [] }: Group): readonly string[] {
  return offers.flatMap((offer) => (offer.kind === 'address' ? [offer.address] : []))
}

/** The digests of all texts that name any of the addresses. */
export function contentsNaming(rendering: Rendering, addresses: readonly string[]): ReadonlySet<Sha256> {
  return contentsMatching(
    rendering,
    addresses.map((address) => asWord(address)),
  )
}

/** The same, and also those that name an IPv4 address with a port: 10.0.1.1:80. */
export function contentsNamingSocket(rendering: Rendering, addresses: readonly string[]): ReadonlySet<Sha256> {
  return contentsMatching(
    rendering,
    addresses.map((address) => asWord(address, address.includes(':') ? '' : String.raw`(?::\d+)?`)),
  )
}

function contentsMatching({ contents }: Rendering, patterns: readonly RegExp[]): ReadonlySet<Sha256> {
  const isNaming = (text: Text) =>
    text.some((piece) => typeof piece === 'string' && patterns.some((pattern) => pattern.test(piece)))
  return new Set(Object.entries(contents).flatMap(([content, text]) => (isNaming(text) ? [content] : [])))
}

/** Not as a part of another address: 10.0.1.1 is not in 10.0.1.10, nor fd00::1 in fd00::1:2. */
function asWord(address: string, port = ''): RegExp {
  return new RegExp(
    String.raw`(?<![0-9A-Fa-f:.])${address.replaceAll('.', String.raw`\.`)}${port}(?![0-9A-Fa-f:]|\.[0-9])`,
  )
}

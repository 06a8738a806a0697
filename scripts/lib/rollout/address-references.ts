/** Finds the rendered files that refer to a group's addresses. */
import type { Group, FileContent } from '../../../renderers/renderer.ts'
import type { LabRendering, Sha256 } from '../bundle/rendering.ts'

/** The addresses that move between the group's members, or that only one of them has. */
export function groupAddresses({ offers = [] }: Group): readonly string[] {
  return offers.flatMap((offer) => (offer.kind === 'address' ? [offer.address] : []))
}

/** Returns the digests of all file contents that contain any of the addresses. */
export function findContentsMentioningIps(rendering: LabRendering, addresses: readonly string[]): ReadonlySet<Sha256> {
  return matchingDigests(
    rendering,
    addresses.map((address) => addressPattern(address)),
  )
}

/** Like `findContentsMentioningIps`, but also matches an IPv4 address with a port, such as 10.0.1.1:80. */
export function findContentsMentioningIpOrSocket(
  rendering: LabRendering,
  addresses: readonly string[],
): ReadonlySet<Sha256> {
  return matchingDigests(
    rendering,
    addresses.map((address) => addressPattern(address, address.includes(':') ? '' : String.raw`(?::\d+)?`)),
  )
}

function matchingDigests({ contents }: LabRendering, patterns: readonly RegExp[]): ReadonlySet<Sha256> {
  const hasMatch = (text: FileContent) =>
    text.some((piece) => typeof piece === 'string' && patterns.some((pattern) => pattern.test(piece)))
  return new Set(Object.entries(contents).flatMap(([content, text]) => (hasMatch(text) ? [content] : [])))
}

/** Matches whole addresses only, so 10.0.1.1 is not found in 10.0.1.10, and fd00::1 is not found in fd00::1:2. */
function addressPattern(address: string, port = ''): RegExp {
  return new RegExp(
    String.raw`(?<![0-9A-Fa-f:.])${address.replaceAll('.', String.raw`\.`)}${port}(?![0-9A-Fa-f:]|\.[0-9])`,
  )
}

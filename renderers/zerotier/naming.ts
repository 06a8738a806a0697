/** Derives interface names and MAC addresses in the same way as ZeroTier. */

/**
 * Returns a network's Linux interface name, such as "ztmjfemqr3" (osdep/LinuxEthernetTap.cpp). Verified against the
 * names on real members.
 */
export function zerotierInterfaceName(network: string): string {
  const id = BigInt(`0x${network}`)
  const folded = (id ^ (id >> 24n)) & 0xff_ffff_ffffn
  const letters = Array.from({ length: 8 }, (_, index) => Number((folded >> BigInt(35 - 5 * index)) & 31n))
  return `zt${letters.map((digit) => 'abcdefghijklmnopqrstuvwxyz234567'[digit]).join('')}`
}

/**
 * Returns a member's MAC address in a network (node/MAC.hpp). It identifies the member as reliably as its key, because
 * members drop frames with any other source address unless the controller allows the sender to bridge.
 */
export function zerotierMacAddress(network: string, member: string): string {
  const id = hexBytes(network)
  // Locally administered, and never 0x52, which virtual machines use.
  const first = ((id[7] ?? 0) & 0xfe) | 0x02
  const rest = hexBytes(member).map((byte, index) => byte ^ (id[6 - index] ?? 0))
  return [first === 0x52 ? 0x32 : first, ...rest].map((byte) => byte.toString(16).padStart(2, '0')).join(':')
}

function hexBytes(hexadecimal: string): readonly number[] {
  return [...Buffer.from(hexadecimal, 'hex')]
}

/** Reads the addresses of guests, and finds the machines that already answer at them. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import { parsePvePropertyString } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { formatGuestKey, parseGuestKey } from '../../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../../renderers/shared/guests/kind.ts'
import { nicAliasKind, nicKind } from '../../../../../renderers/shared/guests/nics.ts'
import { formatSubOptionKey } from '../../../../../renderers/shared/guests/sub-options.ts'
import { parseCidrAddress } from '../../../../../renderers/shared/network/subnet.ts'
import { queryOrFail } from '../../../hosts/command-runner.ts'
import type { PveQueryRunner } from '../../pvesh.ts'

export interface NicAddress {
  /** BRIDGE or BRIDGE/TAG. */
  readonly nic: string
  readonly bridge: string
  /** In canonical form, without the prefix length. */
  readonly ip: string
}

/** The static addresses in a guest's view or in its lines from the lab, except on NICs that are disconnected. */
export function listNicAddresses(lines: GuestLines): readonly NicAddress[] {
  const addresses: NicAddress[] = []
  for (const { key, nic, bridge } of listNics(lines)) {
    if (lines.get(formatSubOptionKey(key, 'link_down')) === '1') continue

    const properties = parsePvePropertyString(lines.get(key) ?? '')
    for (const family of ['ip', 'ip6'])
      for (const { ip } of parseCidrAddress(properties.get(family) ?? '')) addresses.push({ nic, bridge, ip })
  }
  return addresses
}

export function listNicBridges(lines: GuestLines): readonly string[] {
  return unique(listNics(lines).map(({ bridge }) => bridge))
}

function listNics(lines: GuestLines) {
  return [...lines.keys()]
    .map(parseGuestKey)
    .filter(({ kind, name }) => kind === nicKind && !lines.has(formatGuestKey(nicAliasKind, name)))
    .map(({ key, name }) => ({ key, nic: name, bridge: name.split('/')[0] ?? '' }))
}

export interface AnsweringAddress {
  readonly ip: string
  /** The reply came through a router, so it may be from another network that has the same subnet. */
  readonly isRouted: boolean
}

const pingScript =
  'seconds=$1; shift; for ip; do ping -c 1 -W "$seconds" "$ip" >/dev/null 2>&1 && echo "$ip $(ip -o route get "$ip" 2>/dev/null)" & done; wait'

/** Pings all addresses from the node at once. It takes `seconds` if one of them is free. */
export async function findAnsweringAddresses(
  commands: PveQueryRunner,
  node: string,
  addresses: readonly string[],
  seconds: number,
): Promise<readonly AnsweringAddress[]> {
  if (addresses.length === 0) return []

  const argv = ['sh', '-c', pingScript, 'sh', String(seconds), ...addresses]
  const lines = (await queryOrFail(commands, node, argv, "pinging the guests' addresses")).split('\n')

  return addresses.flatMap((ip) => {
    const route = lines.find((line) => line.startsWith(`${ip} `))
    return route === undefined ? [] : { ip, isRouted: route.includes(' via ') }
  })
}

/** Reads the addresses of guests, and says when one is free for another guest. Pure. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import { parsePvePropertyString } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { formatGuestKey, parseGuestKey } from '../../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../../renderers/shared/guests/kind.ts'
import { nicAliasKind, nicKind } from '../../../../../renderers/shared/guests/nics.ts'
import { formatSubOptionKey } from '../../../../../renderers/shared/guests/sub-options.ts'
import { parseCidrAddress } from '../../../../../renderers/shared/network/subnet.ts'
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import type { GuestHardware } from '../hardware-conflicts.ts'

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

/** Whether a run takes the address away from the guest. `plan` is absent if the guest leaves the lab. */
export function givesUpAddress(guest: GuestHardware, plan: GuestCreationPlan | undefined, ip: string): boolean {
  const { tool, actual, deployed, wanted } = guest
  // A guest that leaves the lab keeps running as it is, and a VM keeps its address until it restarts.
  if (plan === undefined || (tool === 'qm' && plan.keepsRunning === true)) return false

  const held = listNicAddresses(actual).find((each) => each.ip === ip)
  if (held === undefined || listNicAddresses(wanted).some((each) => each.ip === ip)) return false

  // A NIC that was added by hand stays.
  return [deployed, wanted].some((lines) => lines.has(formatGuestKey(nicKind, held.nic)))
}

/** A guest is destroyed after the last step, because no rollback undoes that. Until then it has its address. */
export function adviseOnSuccessor(successor: string, doomed: string): string {
  return `deploy the destruction of ${doomed} first, and give ${successor} the address in a later deployment`
}

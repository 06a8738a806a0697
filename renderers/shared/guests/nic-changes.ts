/** Compares the NICs in two versions of a guest's lines. A NIC is "card/vmbr0: gw=10.0.1.1,ip=10.0.1.60/24,mtu=1400". */
import type { GuestAddressChange } from '../model/host-effect.ts'
import type { GuestLines } from './kind.ts'

/** The keys of NICs that are added, are removed, or get another address or gateway. The MTU is not counted, because Proxmox VE applies it at once. */
export function addedRemovedOrReaddressedNics(old: GuestLines, next: GuestLines): readonly string[] {
  const withoutMtu = (nic: string | undefined) => nic?.replace(/,?mtu=\d+/, '')
  const keys = new Set([...listNicKeys(old), ...listNicKeys(next)])
  return [...keys].filter((key) => withoutMtu(old.get(key)) !== withoutMtu(next.get(key)))
}

/**
 * The changes that need a restart although Proxmox VE applies them at once: "dhcp/ID" for a NIC that uses or used DHCP,
 * because nothing starts or stops the DHCP client of a running container.
 */
export function changedDhcpNics(old: GuestLines, next: GuestLines): readonly string[] {
  const macChanges = listNicKeys(next).filter((key) => {
    const macKey = key.replace('card/', 'mac/')
    return next.has(macKey) && next.get(macKey) !== old.get(macKey)
  })
  const keys = new Set([...addedRemovedOrReaddressedNics(old, next), ...macChanges])
  return [...keys]
    .filter((key) => [old, next].some((config) => config.get(key)?.includes('ip=dhcp') === true))
    .map((key) => key.replace('card/', 'dhcp/'))
}

/** Whether a NIC moves to another bridge or VLAN. */
export function isNicMovedToOtherBridge(old: GuestLines, next: GuestLines): boolean {
  return listNicKeys(old).some((key) => !next.has(key)) && listNicKeys(next).some((key) => !old.has(key))
}

/** Returns null if the guest keeps its addresses. */
export function diffGuestIpAddresses(guest: string, old: GuestLines, next: GuestLines): GuestAddressChange | null {
  const [before, after] = [nicAddresses(old), nicAddresses(next)]
  const gains = after.filter((address) => !before.includes(address))
  const loses = before.filter((address) => !after.includes(address))
  return gains.length + loses.length === 0 ? null : { guest, gains, loses }
}

export function listNicKeys(config: GuestLines): readonly string[] {
  return [...config.keys()].filter((key) => key.startsWith('card/'))
}

function nicAddresses(config: GuestLines): readonly string[] {
  return listNicKeys(config).flatMap((key) => config.get(key)?.match(/(?<=\bip6?=)[^/,]+(?=\/)/g) ?? [])
}

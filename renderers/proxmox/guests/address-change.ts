/** Compares the NICs of a guest in two configurations. */
import type { GuestAddressChange } from '../../renderer.ts'

/** Maps configuration keys to values. A NIC is "card/vmbr0" → "gw=10.0.1.1,ip=10.0.1.60/24,mtu=1400". */
type GuestConfig = ReadonlyMap<string, string>

/** The keys of NICs that are added, are removed, or get another address or gateway. The MTU is not counted, because Proxmox VE applies it at once. */
export function addedRemovedOrReaddressedNics(old: GuestConfig, next: GuestConfig): readonly string[] {
  const withoutMtu = (nic: string | undefined) => nic?.replace(/,?mtu=\d+/, '')
  const keys = new Set([...nicKeys(old), ...nicKeys(next)])
  return [...keys].filter((key) => withoutMtu(old.get(key)) !== withoutMtu(next.get(key)))
}

/**
 * The changes that need a restart although Proxmox VE applies them at once: "dhcp/ID" for a NIC that uses or used DHCP,
 * because nothing starts or stops the DHCP client of a running container.
 */
export function changedDhcpNics(old: GuestConfig, next: GuestConfig): readonly string[] {
  const macChanges = nicKeys(next).filter((key) => {
    const macKey = key.replace('card/', 'mac/')
    return next.has(macKey) && next.get(macKey) !== old.get(macKey)
  })
  const keys = new Set([...addedRemovedOrReaddressedNics(old, next), ...macChanges])
  return [...keys]
    .filter((key) => [old, next].some((config) => config.get(key)?.includes('ip=dhcp') === true))
    .map((key) => key.replace('card/', 'dhcp/'))
}

/** Whether a NIC moves to another bridge or VLAN. */
export function isNicMovedToOtherBridge(old: GuestConfig, next: GuestConfig): boolean {
  return nicKeys(old).some((key) => !next.has(key)) && nicKeys(next).some((key) => !old.has(key))
}

/** Returns null if the guest keeps its addresses. */
export function diffGuestIpAddresses(guest: string, old: GuestConfig, next: GuestConfig): GuestAddressChange | null {
  const [before, after] = [nicAddresses(old), nicAddresses(next)]
  const gains = after.filter((address) => !before.includes(address))
  const loses = before.filter((address) => !after.includes(address))
  return gains.length + loses.length === 0 ? null : { guest, gains, loses }
}

function nicKeys(config: GuestConfig): readonly string[] {
  return [...config.keys()].filter((key) => key.startsWith('card/'))
}

function nicAddresses(config: GuestConfig): readonly string[] {
  return nicKeys(config).flatMap((key) => config.get(key)?.match(/(?<=\bip6?=)[^/,]+(?=\/)/g) ?? [])
}

/** Compares two versions of a guest's lines, and applies each kind's `restart`. Steps and plans both start from here. */
import { unique } from '../collections.ts'
import type { GuestAddressChange } from '../model/host-effect.ts'
import {
  parseGuestKey,
  describeGuestKey,
  deviceKinds,
  formatGuestKey,
  listMountFolders,
  type GuestKey,
} from './keys.ts'
import type { GuestLines, RunningGuest } from './kind.ts'
import { isInsideFolder, outerMountKind } from './nested-mounts.ts'
import { dhcpKind, macKind, nicKind } from './nics.ts'
import { isPermanentSubOption } from './sub-options.ts'

export interface ChangedLine extends GuestKey {
  /** Undefined if the line is added. */
  readonly old: string | undefined
  /** Undefined if the line leaves the lab. */
  readonly next: string | undefined
}

/** In the order of `next`, followed by the lines that leave. */
export function listChangedLines(old: GuestLines, next: GuestLines): readonly ChangedLine[] {
  return unique([...next.keys(), ...old.keys()])
    .filter((key) => old.get(key) !== next.get(key))
    .map((key) => ({ ...parseGuestKey(key), old: old.get(key), next: next.get(key) }))
}

/** Whether some change of this key only takes effect after a restart. */
export function canKeyNeedRestart(key: string, guest: RunningGuest): boolean {
  const { kind, name, owner } = parseGuestKey(key)
  if (owner !== undefined) return owner.kind.restart?.forOption?.(name, guest) ?? true
  const when = kind.restart?.when
  return typeof when === 'function' ? when(name, guest) : when === 'always' || when === guest.type
}

/**
 * Lists the changed keys that need a restart if `canKeyNeedRestart` says so. Except for devices, NICs and sub-options, a
 * key that leaves the lab keeps its value on the guest.
 */
export function listRestartCandidates(old: GuestLines, next: GuestLines): readonly string[] {
  const lines = listChangedLines(old, next)
  const removed = lines.filter((line) => line.next === undefined)
  const changed = [
    ...lines.filter((line) => line.next !== undefined),
    ...removed.filter(({ key, owner }) => owner !== undefined && !isPermanentSubOption(key)),
    ...removed.filter(({ kind }) => deviceKinds.includes(kind)),
  ]
  const isLive = ({ key, kind, name, owner }: GuestKey) =>
    // The options of hardware that is added or removed need no restart of their own.
    owner === undefined
      ? kind.restart?.isLive?.(old.get(key), next.get(key), name) === true
      : old.has(owner.key) !== next.has(owner.key)
  return [
    ...changed.filter((each) => each.kind !== nicKind && !isLive(each)).map(({ key }) => key),
    ...addedRemovedOrReaddressedNics(old, next),
    ...changedDhcpNics(old, next),
    ...listNewOuterMounts(old, next),
  ]
}

function listNewOuterMounts(old: GuestLines, next: GuestLines): readonly string[] {
  const existing = listMountFolders(old)
  return listMountFolders(next)
    .filter((folder) => !existing.includes(folder) && existing.some((other) => isInsideFolder(other, folder)))
    .map((folder) => formatGuestKey(outerMountKind, folder))
}

export function isRestartOptional(key: string): boolean {
  return parseGuestKey(key).kind.restart?.isOptional === true
}

/** Names what a restart applies. */
export function describeRestartReason(key: string): string {
  const { kind, name } = parseGuestKey(key)
  return kind.restart?.label?.(name) ?? describeGuestKey(key)
}

/** Unlike a manifest, a plan knows the old lines, and so whether a whole NIC comes or goes. */
export function describeRestartReasonOfChange(key: string, old: GuestLines, next: GuestLines): string {
  const { kind, name } = parseGuestKey(key)
  const nic = [nicKind, macKind, dhcpKind].includes(kind) ? formatGuestKey(nicKind, name) : ''
  return old.has(nic) === next.has(nic) ? describeRestartReason(key) : describeGuestKey(nic)
}

/**
 * The keys of NICs that are added, are removed, or get another address or gateway. The MTU is not counted, because
 * Proxmox VE applies it at once. A NIC is "card/vmbr0: gw=10.0.1.1,ip=10.0.1.60/24,mtu=1400".
 */
export function addedRemovedOrReaddressedNics(old: GuestLines, next: GuestLines): readonly string[] {
  const withoutMtu = (nic: string | undefined) => nic?.replace(/,?mtu=\d+/, '')
  const keys = unique([...listNicKeys(old), ...listNicKeys(next)])
  return keys.filter((key) => withoutMtu(old.get(key)) !== withoutMtu(next.get(key)))
}

/**
 * The changes that need a restart although Proxmox VE applies them at once: "dhcp/ID" for a NIC that uses or used DHCP,
 * because nothing starts or stops the DHCP client of a running container.
 */
function changedDhcpNics(old: GuestLines, next: GuestLines): readonly string[] {
  const macChanges = listNicKeys(next).filter((key) => {
    const macKey = key.replace('card/', 'mac/')
    return next.has(macKey) && next.get(macKey) !== old.get(macKey)
  })
  return unique([...addedRemovedOrReaddressedNics(old, next), ...macChanges])
    .filter((key) => [old, next].some((config) => config.get(key)?.includes('ip=dhcp') === true))
    .map((key) => key.replace('card/', 'dhcp/'))
}

/** Whether a NIC moves to another bridge or VLAN. */
export function isNicMovedToOtherBridge(old: GuestLines, next: GuestLines): boolean {
  return listNicKeys(old).some((key) => !next.has(key)) && listNicKeys(next).some((key) => !old.has(key))
}

/** Returns null if the guest keeps its addresses. */
export function diffGuestIpAddresses(guest: string, old: GuestLines, next: GuestLines): GuestAddressChange | null {
  const before = nicAddresses(old)
  const after = nicAddresses(next)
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

/** Applies each kind's `restart` to the changes of a guest's lines. */
import { describeGuestKey, deviceKinds, formatGuestKey, parseGuestKey, type GuestKey } from './keys.ts'
import type { GuestLines, RunningGuest } from './kind.ts'
import { addedRemovedOrReaddressedNics, changedDhcpNics } from './nic-changes.ts'
import { dhcpKind, macKind, nicKind } from './nics.ts'
import { isPermanentSubOption } from './sub-options.ts'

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
  const removed = [...old.keys()].filter((key) => !next.has(key)).map(parseGuestKey)
  const changed = [
    ...[...next.keys()].filter((key) => old.get(key) !== next.get(key)).map(parseGuestKey),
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
  ]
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

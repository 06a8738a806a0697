/** Chooses how a change of a WireGuard VPN is rolled out. */
import { isDeepStrictEqual } from 'node:util'
import {
  noEffect,
  type HostEffect,
  type Id,
  type LockstepMove,
  type PerHost,
  type RolloutTransition,
  type HostAction,
} from '../renderer.ts'
import { daemonReloadAction } from '../shared/units/systemd.ts'
import { idsDownDuringVpnDisconnect } from '../shared/network/vpn.ts'
import { wireguardReloadActions, wgQuickUnit } from './parts.ts'
import { maxDetourNodeId, type WireguardVpn, type WireguardSettings } from './settings.ts'

interface VpnChange {
  /** Undefined if the host is joining the VPN. */
  readonly previous: WireguardVpn | undefined
  readonly next: WireguardVpn
}

/**
 * Changes are rolled out one host at a time, except for a host's key and addresses. The peers' files also contain that
 * key and those addresses, so the peers change in the same step. The peers keep their other sessions.
 */
export function wireguardRolloutStrategy(
  before: PerHost<WireguardSettings>,
  after: PerHost<WireguardSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): RolloutTransition {
  const changes = Object.entries(after).flatMap(([host, { vpns }]) =>
    Object.values(vpns).map((next): VpnChange => ({ previous: before[host]?.vpns[next.network], next })),
  )
  const refused = changes.map(refuseUnsafeChange).find((entry) => entry !== null)
  if (refused !== undefined) return refused
  const byVpn = Map.groupBy(changes, ({ next }) => next.network)
  const moves = [...byVpn.values()].flatMap((members) => planIdentityChange(members, secrets) ?? [])
  if (moves.length > 0) return { kind: 'lockstep', moves }
  const effects: Record<string, Record<string, HostEffect>> = {}
  for (const { previous, next } of changes)
    if (previous !== undefined && !isDeepStrictEqual(previous, next))
      (effects[next.self.host] ??= {})[`wireguard.${next.network}`] = changeEffect({ previous, next })
  return { kind: 'rolling', effects }
}

function refuseUnsafeChange({ previous, next }: VpnChange): RolloutTransition | null {
  if (previous === undefined) return null
  if (previous.interface !== next.interface) {
    const manual =
      'Keep the old name. Or add a second network, run quorate deploy --apply, and then remove the first one.'
    const why = `the interface of the VPN "${next.network}" is renamed, but the old interface would still occupy the port`
    return { kind: 'refuse', why, manual }
  }
  const distance = Math.abs(previous.port - next.port)
  if (!previous.detours || distance === 0 || distance > maxDetourNodeId) return null
  const manual = `Use a port that differs from ${previous.port} by more than ${maxDetourNodeId}, and run quorate deploy --apply.`
  return { kind: 'refuse', why: `the new port range of the VPN "${next.network}" overlaps its current one`, manual }
}

function planIdentityChange(members: readonly VpnChange[], secrets: ReadonlySet<Id>): LockstepMove | null {
  const changed = members.filter((member) => hasNewIdentity(member, secrets)).map(({ next }) => next)
  if (changed[0] === undefined || members.length === 1) return null
  const { network, self } = changed[0]
  const why = `the key or address of ${changed.map((vpn) => vpn.self.host).join(', ')} in the VPN "${network}" changes`
  const effects = Object.fromEntries(members.map((member) => [member.next.self.host, changeEffect(member)]))
  for (const vpn of changed) effects[vpn.self.host] = wireguardReloadActions(vpn)
  return { part: `wireguard.${network}`, why, inCharge: self.host, isLast: true, stop: {}, effects, apartSeconds: 10 }
}

function hasNewIdentity({ previous, next }: VpnChange, secrets: ReadonlySet<Id>): boolean {
  if (secrets.has(`wireguard.${next.network}.${next.self.host}`)) return true
  const identity = ({ self }: WireguardVpn) => [self.addresses.map(({ ip }) => ip).toSorted(), next.detours && self.id]
  return previous !== undefined && !isDeepStrictEqual(identity(previous), identity(next))
}

function changeEffect({ previous, next }: VpnChange): HostEffect {
  const changesOnlyPeers = isDeepStrictEqual({ ...previous, peers: [] }, { ...next, peers: [] })
  // The drop-in may change in the same step, after an update of quorate.
  const updatePeers: readonly HostAction[] = [daemonReloadAction, { unit: wgQuickUnit(next), do: 'reload' }]
  const effect = changesOnlyPeers ? { ...noEffect, acts: updatePeers } : wireguardReloadActions(next)
  const removedPeers = (previous?.peers ?? []).filter(({ host }) => !next.peers.some((peer) => peer.host === host))
  const disconnected = removedPeers.flatMap(({ host }) => idsDownDuringVpnDisconnect('wireguard', next.network, host))
  return { ...effect, interrupts: [...effect.interrupts, ...disconnected] }
}

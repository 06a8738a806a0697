import { isDeepStrictEqual } from 'node:util'
import type { HostEffect, Id, LockstepMove, PerHost, RolloutTransition } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { idsDownDuringWireguardDisconnect, wireguardPeerUpdateActions, wireguardReloadActions } from './effects.ts'
import {
  maxNodeIdForWireguardRerouting,
  type WireguardVpnConfigForOneHost,
  type WireguardSettings,
} from './settings.ts'

interface VpnChange {
  /** Undefined if the host is joining the VPN. */
  readonly previous: WireguardVpnConfigForOneHost | undefined
  readonly next: WireguardVpnConfigForOneHost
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
  const networks = unique(changes.map(({ next }) => next.network))
  const moves = networks.flatMap((network) =>
    identityChangeMoves(
      changes.filter(({ next }) => next.network === network),
      secrets,
    ),
  )
  if (moves.length > 0) return { kind: 'lockstep', moves }
  const effects: Record<string, Record<string, HostEffect>> = {}
  for (const change of changes) {
    const { previous, next } = change
    if (previous !== undefined && !isDeepStrictEqual(previous, next))
      (effects[next.self.host] ??= {})[`wireguard.${next.network}`] = changeEffect(change)
  }
  return { kind: 'rolling', effects }
}

function changeEffect({ previous, next }: VpnChange): HostEffect {
  const effect = isDeepStrictEqual({ ...previous, peers: [] }, { ...next, peers: [] })
    ? wireguardPeerUpdateActions(next)
    : wireguardReloadActions(next)
  // This step disconnects removed peers.
  const removedPeers = (previous?.peers ?? []).filter(({ host }) => !next.peers.some((peer) => peer.host === host))
  return {
    ...effect,
    interrupts: [
      ...effect.interrupts,
      ...removedPeers.flatMap(({ host }) => idsDownDuringWireguardDisconnect(next, host)),
    ],
  }
}

function identityChangeMoves(hosts: readonly VpnChange[], secrets: ReadonlySet<Id>): readonly LockstepMove[] {
  const peerIdentity = ({ self, detours }: WireguardVpnConfigForOneHost) => [
    self.addresses.map(({ ip }) => ip).toSorted(),
    detours ? self.id : null,
  ]
  const changed = hosts.filter(
    ({ previous, next }) =>
      secrets.has(`wireguard.${next.network}.${next.self.host}`) ||
      (previous !== undefined &&
        !isDeepStrictEqual(peerIdentity({ ...previous, detours: next.detours }), peerIdentity(next))),
  )
  const first = changed[0]?.next
  if (first === undefined || hosts.length === 1) return []
  return [
    {
      part: `wireguard.${first.network}`,
      why: `the key or address of ${changed.map(({ next }) => next.self.host).join(', ')} in the VPN "${first.network}" changes`,
      inCharge: first.self.host,
      isLast: true,
      stop: {},
      effects: Object.fromEntries(
        hosts.map((entry) => [
          entry.next.self.host,
          changed.includes(entry) ? wireguardReloadActions(entry.next) : changeEffect(entry),
        ]),
      ),
      apartSeconds: 10,
    },
  ]
}

function refuseUnsafeChange({ previous, next }: VpnChange): RolloutTransition | null {
  if (previous === undefined) return null
  if (previous.interface !== next.interface) {
    const manual =
      'Keep the old name. Or add a second network, run quorate deploy --apply, and then remove the first one.'
    return {
      kind: 'refuse',
      why: `the interface of the VPN "${next.network}" is renamed, but the old interface would still occupy the port`,
      manual,
    }
  }
  if (
    !previous.detours ||
    previous.port === next.port ||
    Math.abs(previous.port - next.port) > maxNodeIdForWireguardRerouting
  )
    return null
  const manual = `Use a port that differs from ${previous.port} by more than ${maxNodeIdForWireguardRerouting}, and run quorate deploy --apply.`
  return { kind: 'refuse', why: `the new port range of the VPN "${next.network}" overlaps its current one`, manual }
}

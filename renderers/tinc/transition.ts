import { isDeepStrictEqual } from 'node:util'
import type { HostEffect, Id, PerHost, RolloutTransition } from '../renderer.ts'
import { refuseVpnBridgeChange } from '../shared/network/refuse-vpn-bridge-change.ts'
import { unique } from '../shared/collections.ts'
import { idsDownDuringTincDisconnect, tincAddPeerActions, tincReloadActions, tincRestartActions } from './effects.ts'
import { tincKeyChangeRolloutStrategy } from './key-change.ts'
import { planTincPortOrUnderlayChange } from './transport-change.ts'
import { planTincNodeRename } from './node-rename.ts'
import type { TincPeer, TincSettings, TincVpnConfigForOneHost } from './settings.ts'

/**
 * Changes are rolling, except for settings that must match on all hosts of a VPN. Its port, underlying network and host
 * names change in lockstep.
 */
export function tincRolloutStrategy(
  before: PerHost<TincSettings>,
  after: PerHost<TincSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): RolloutTransition {
  for (const network of vpnNames(after)) {
    const moved = readdressedHosts(before, after, network)
    if (moved.length > 1) return refuseAddressChanges(network, moved)
    const bridge = removedBridge(before, after, network)
    if (bridge !== null) return refuseVpnBridgeChange(network, bridge)
  }
  const keyTransition = tincKeyChangeRolloutStrategy(before, after, secrets)
  if (keyTransition !== null) return keyTransition
  const moves = vpnNames(after).flatMap(
    (network) =>
      planTincPortOrUnderlayChange(before, after, network) ?? planTincNodeRename(before, after, network) ?? [],
  )
  if (moves.length > 0) return { kind: 'lockstep', moves }
  const effects = Object.entries(after).map(([host, { vpns }]) => {
    const partEffects = Object.values(vpns).flatMap((vpn): [string, HostEffect][] => {
      const previous = before[host]?.vpns[vpn.network]
      const effect = changeEffect(host, previous, vpn)
      if (effect === null) return []
      // This step also disconnects the peers that were removed from the VPN. They count as interrupted, so any work
      // that involves them must finish first.
      const removedPeers = (previous?.peers ?? []).filter((peer) => !after[peer.host]?.vpns[vpn.network])
      const interrupts = [
        ...effect.interrupts,
        ...removedPeers.flatMap((peer) => idsDownDuringTincDisconnect(peer.host, vpn)),
      ]
      return [[`tinc.${vpn.network}`, { ...effect, interrupts }]]
    })
    return [host, Object.fromEntries(partEffects)] as const
  })
  return {
    kind: 'rolling',
    effects: Object.fromEntries(effects.filter(([, partEffects]) => Object.keys(partEffects).length > 0)),
  }
}

/**
 * Returns how the host's daemon must be reloaded or restarted. Returns null if the settings are unchanged or the old
 * settings are unknown. The changed files then determine the action. For example, a hand-made VPN with equivalent
 * settings may only get a new drop-in, which needs no restart.
 */
function changeEffect(
  host: string,
  before: TincVpnConfigForOneHost | undefined,
  after: TincVpnConfigForOneHost,
): HostEffect | null {
  if (before === undefined || isDeepStrictEqual(before, after)) return null
  // A reload rereads ConnectTo and keeps existing connections (measured: 0 of 200 pings lost on every path).
  const withoutPeers = (vpn: TincVpnConfigForOneHost) => ({ ...vpn, peers: [], connectTo: [] })
  if (!isDeepStrictEqual(withoutPeers(before), withoutPeers(after))) return tincRestartActions(host, after)
  const isUnchanged = (previous: TincPeer) => after.peers.some((peer) => isDeepStrictEqual(previous, peer))
  return before.peers.every(isUnchanged) ? tincAddPeerActions(host, after) : tincReloadActions(host, after)
}

/** Returns the existing hosts whose address changes within the same underlying network. */
function readdressedHosts(
  before: PerHost<TincSettings>,
  after: PerHost<TincSettings>,
  network: string,
): readonly string[] {
  return Object.keys(after).filter((host) => {
    const previous = before[host]?.vpns[network]
    const next = after[host]?.vpns[network]
    if (previous === undefined || next === undefined || previous.over !== next.over) return false
    return previous.self.endpoints.some((ip) => !next.self.endpoints.includes(ip))
  })
}

/**
 * Returns the VPN's old bridge if the address moves from that bridge to the VPN's own interface. A switch to another
 * bridge is handled by the renderer that creates bridges.
 */
function removedBridge(before: PerHost<TincSettings>, after: PerHost<TincSettings>, network: string): string | null {
  const unbridgedHosts = Object.keys(after).filter((host) => after[host]?.vpns[network]?.bridge === null)
  return (
    unbridgedHosts.map((host) => before[host]?.vpns[network]?.bridge ?? null).find((bridge) => bridge !== null) ?? null
  )
}

function refuseAddressChanges(network: string, hosts: readonly string[]): RolloutTransition {
  return {
    kind: 'refuse',
    why: `${hosts.join(' and ')} change their addresses in the VPN "${network}" at the same time; the VPN would break during the rolling update, because hosts with old and new files could not find each other`,
    manual: "Change one host's address per commit, and run quorate deploy --apply after each.",
  }
}

function vpnNames(byHost: PerHost<TincSettings>): readonly string[] {
  return unique(Object.values(byHost).flatMap(({ vpns }) => Object.keys(vpns))).toSorted()
}

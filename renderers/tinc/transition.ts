/** Chooses how a change of a tinc VPN is rolled out. */
import { isDeepStrictEqual } from 'node:util'
import {
  noEffect,
  type HostEffect,
  type Id,
  type PerHost,
  type RolloutTransition,
  type LockstepMove,
} from '../renderer.ts'
import { refuseVpnBridgeChange, idsDownDuringVpnDisconnect } from '../shared/network/vpn.ts'
import { unique, mapValues, filterValues } from '../shared/collections.ts'
import { tincAddPeerActions, tincReloadActions, tincRestartActions } from './effects.ts'
import { tincKeySecretId, type TincPeer, type TincVpn, type TincHosts } from './settings.ts'

/**
 * Changes are rolling, except for settings that must match on all hosts of a VPN. Its port, underlying network and host
 * names change in lockstep.
 */
export function tincRolloutStrategy(
  before: TincHosts,
  after: TincHosts,
  secrets: ReadonlySet<Id> = new Set(),
): RolloutTransition {
  const moves: LockstepMove[] = []
  for (const network of unique(Object.values(after).flatMap(({ vpns }) => Object.keys(vpns))).toSorted()) {
    const members = remainingMembers(before, after, network)
    const refusal = findRefusal(network, members)
    if (refusal !== null) return refusal
    const move = planTransportChange(network, members) ?? planRename(network, members)
    if (move !== null && members.length > 1) moves.push(move)
  }
  const keyTransition = planKeyChange(before, after, secrets)
  if (keyTransition !== null) return keyTransition
  return moves.length > 0 ? { kind: 'lockstep', moves } : planRollingChange(before, after)
}

/** A host that is in a VPN both before and after the change. */
interface Member {
  readonly host: string
  readonly previous: TincVpn
  readonly next: TincVpn
}

function remainingMembers(before: TincHosts, after: TincHosts, network: string): readonly Member[] {
  return Object.entries(after).flatMap(([host, { vpns }]) => {
    const previous = before[host]?.vpns[network]
    const next = vpns[network]
    return previous === undefined || next === undefined ? [] : [{ host, previous, next }]
  })
}

function findRefusal(network: string, members: readonly Member[]): RolloutTransition | null {
  const isReaddressed = ({ previous, next }: Member) =>
    previous.over === next.over && previous.self.endpoints.some((ip) => !next.self.endpoints.includes(ip))
  const hosts = members.filter(isReaddressed).map(({ host }) => host)
  if (hosts.length > 1) {
    const why = `${hosts.join(' and ')} change their addresses in the VPN "${network}" at the same time; the VPN would break during the rolling update, because hosts with old and new files could not find each other`
    const manual = "Change one host's address per commit, and run quorate deploy --apply after each."
    return { kind: 'refuse', why, manual }
  }
  // A switch to another bridge is handled by the renderer that creates bridges.
  for (const { previous, next } of members)
    if (previous.bridge !== null && next.bridge === null) return refuseVpnBridgeChange(network, previous.bridge)
  return null
}

/**
 * Handles a change of a VPN's port, underlying network or mode. Hosts with old and new files could not connect to each
 * other, so all hosts change in one step and the VPN is down meanwhile. Returns null if none of these changes.
 */
function planTransportChange(network: string, members: readonly Member[]): LockstepMove | null {
  const changed = members.filter((member) => describeTransportChange(member) !== null)
  const [first] = changed
  if (first === undefined) return null
  const why = describeTransportChange(first)!
  const effects = lockstepEffects(members, changed)
  // Hosts with the old settings do not disturb hosts with the new settings. They only fail to connect to each other.
  return { part: `tinc.${network}`, why, inCharge: first.host, stop: {}, effects, apartSeconds: 10 }
}

function describeTransportChange({ previous, next }: Member): string | null {
  const vpn = `the VPN "${next.network}"`
  // Hosts in different modes cannot communicate, and mixed broadcast methods cause packet loops.
  const forwarding = ({ mode, own, detours, options }: TincVpn) => [mode, own, detours, options['Broadcast']]
  if (!isDeepStrictEqual(forwarding(previous), forwarding(next)))
    return `the packet forwarding settings of ${vpn} change`
  if (previous.port !== next.port) return `the port of ${vpn} changes from ${previous.port} to ${next.port}`
  return previous.over === next.over ? null : `${vpn} moves from network "${previous.over}" to "${next.over}"`
}

/**
 * Handles hosts whose tinc name changes. tinc rejects a host that has no file in hosts/, so all files change in one
 * step. The peers change first, which ends their sessions with the renamed hosts, and then those hosts restart. All
 * other hosts stay connected. Returns null if no name changes.
 */
function planRename(network: string, members: readonly Member[]): LockstepMove | null {
  const renamed = members.filter(({ previous, next }) => previous.self.name !== next.self.name)
  const [first] = renamed
  if (first === undefined) return null
  const why = `the name of ${renamed.map(({ host }) => host).join(' and ')} in the VPN "${network}" changes`
  const interrupts = renamed.flatMap(({ host }) => idsDownDuringVpnDisconnect('tinc', network, host))
  const effects = lockstepEffects(members, renamed, { interrupts })
  return { part: `tinc.${network}`, why, inCharge: first.host, isLast: true, stop: {}, effects, apartSeconds: 10 }
}

/** Restarts the changed members, and reloads the others. */
function lockstepEffects(
  members: readonly Member[],
  changed: readonly Member[],
  onReload?: Partial<HostEffect>,
): PerHost<HostEffect> {
  const effects: Record<string, HostEffect> = {}
  for (const { host, next } of members) effects[host] = { ...tincReloadActions(host, next), ...onReload }
  for (const { host, next } of changed) effects[host] = tincRestartActions(host, next)
  // After reconnecting, hosts may be unable to read each other's packets until the keys expire after 15 s (see
  // settings.ts).
  return mapValues(effects, (effect) => ({ ...effect, maxSeconds: 20 }))
}

/**
 * Plans the change of a host's key, or returns null if no key changes. `secrets` contains the IDs of secrets whose
 * value changed.
 * tinc reads its own key at startup, and a peer's key on each new connection (1.0.36, net_setup.c and protocol_auth.c).
 * The order is therefore:
 * 1. The peers get the new public key, without a reload. Their sessions with the host continue.
 * 2. The host gets the private key and restarts, with no more downtime than any other restart.
 * Between these two stages, and after a rollback, new connections with the host are rejected.
 */
function planKeyChange(before: TincHosts, after: TincHosts, secrets: ReadonlySet<Id>): RolloutTransition | null {
  const all = Object.entries(after).flatMap(([host, { vpns }]) => Object.values(vpns).map((vpn) => ({ host, vpn })))
  const changed = all.filter(({ host, vpn }) => secrets.has(tincKeySecretId(vpn.network, host)))
  const [first, ...more] = changed
  if (first === undefined) return null
  const owners = changed.map(({ host, vpn }) => `${host} (VPN "${vpn.network}")`).join(' and ')
  // A reinstalled host has lost all its keys and may have a new address. It has no sessions that could be interrupted.
  const newHost = before[first.host] === undefined ? first.host : null
  if (more.some(({ host }) => host !== newHost)) return refuseKeyChange(`the keys of ${owners} change at the same time`)
  const others = filterValues(after, (_, host) => host !== newHost)
  if (!isDeepStrictEqual(withoutKeys(before, newHost), withoutKeys(others, newHost)))
    return refuseKeyChange(`the key of ${owners} changes together with other tinc settings`)
  const moves = changed.map(({ host, vpn }) => keyChangeMove(host, vpn, remainingMembers(before, after, vpn.network)))
  return { kind: 'lockstep', moves }
}

/**
 * Returns the settings without the option that says where keys are generated, because it does not affect the daemon.
 * Also omits `excludedHost` from all peer lists.
 */
function withoutKeys(all: TincHosts, excludedHost: string | null): readonly unknown[] {
  const withoutKey = ({ host, name, endpoints, addresses }: TincPeer) => ({ host, name, endpoints, addresses })
  return Object.entries(all).map(([host, { vpns }]) => [
    host,
    Object.values(vpns).map((vpn) => ({
      ...vpn,
      self: withoutKey(vpn.self),
      peers: vpn.peers.filter(({ host: peer }) => peer !== excludedHost).map(withoutKey),
    })),
  ])
}

function refuseKeyChange(description: string): RolloutTransition {
  return {
    kind: 'refuse',
    why: `${description}; peers accept a new key only after they have its public key, and quorate can verify that for only one host at a time`,
    manual:
      'Change one key per commit, and deploy each commit before the next. To generate keys on the hosts, switch them one at a time with keys: { HOST: on-host }. If secrets.yaml was only re-encrypted and no value changed, quorate deploy detects that and proceeds.',
  }
}

function keyChangeMove(owner: string, vpn: TincVpn, members: readonly Member[]): LockstepMove {
  const endpoints = ({ peers }: TincVpn) => peers.find(({ host }) => host === owner)?.endpoints
  const effects: Record<string, HostEffect> = {}
  for (const { host } of vpn.peers) {
    const peer = members.find((member) => member.host === host)
    const isSame = peer === undefined || isDeepStrictEqual(endpoints(peer.previous), endpoints(peer.next))
    effects[host] = isSame ? noEffect : tincAddPeerActions(host, peer.next)
  }
  effects[owner] = tincRestartActions(owner, vpn)
  const why = `the key of ${owner} in the VPN "${vpn.network}" changes`
  // Established sessions continue whatever the files contain, and a rejected host retries after five seconds.
  return { part: `tinc.${vpn.network}`, why, inCharge: owner, isLast: true, stop: {}, effects, apartSeconds: 5 }
}

function planRollingChange(before: TincHosts, after: TincHosts): RolloutTransition {
  const effects: Record<string, Record<string, HostEffect>> = {}
  for (const [host, { vpns }] of Object.entries(after))
    for (const next of Object.values(vpns)) {
      const { network } = next
      const previous = before[host]?.vpns[network]
      // If the old settings are unknown or the same, the changed files determine the action. For example, a hand-made
      // VPN with equivalent settings may only get a new drop-in, which needs no restart.
      if (previous === undefined || isDeepStrictEqual(previous, next)) continue
      const effect = rollingEffect({ host, previous, next })
      // This step also disconnects the peers that were removed from the VPN. They count as interrupted, so any work
      // that involves them must finish first.
      const removedPeers = previous.peers.filter((peer) => !after[peer.host]?.vpns[network])
      const disconnected = removedPeers.flatMap((peer) => idsDownDuringVpnDisconnect('tinc', network, peer.host))
      const interrupts = [...effect.interrupts, ...disconnected]
      effects[host] = { ...effects[host], [`tinc.${network}`]: { ...effect, interrupts } }
    }
  return { kind: 'rolling', effects }
}

function rollingEffect({ host, previous, next }: Member): HostEffect {
  // A reload rereads ConnectTo and keeps existing connections (measured: 0 of 200 pings lost on every path).
  const withoutPeers = (vpn: TincVpn) => ({ ...vpn, peers: [], connectTo: [] })
  if (!isDeepStrictEqual(withoutPeers(previous), withoutPeers(next))) return tincRestartActions(host, next)
  const isUnchanged = (old: TincPeer) => next.peers.some((peer) => isDeepStrictEqual(old, peer))
  return previous.peers.every(isUnchanged) ? tincAddPeerActions(host, next) : tincReloadActions(host, next)
}

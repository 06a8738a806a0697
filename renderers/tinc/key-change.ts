/** Handles a change of a host's VPN key. The private key is on the host, and the public key is on all its peers. */
import { isDeepStrictEqual } from 'node:util'
import {
  noEffect,
  type HostEffect,
  type Id,
  type LockstepMove,
  type PerHost,
  type RolloutTransition,
} from '../renderer.ts'
import { tincAddPeerActions, tincRestartActions } from './effects.ts'
import type { TincPeer, TincSettings, TincVpnConfigForOneHost } from './settings.ts'

/** The ID of a host's key pair in the lab's secrets. */
export function tincKeySecretId(network: string, host: string): Id {
  return `tinc.${network}.${host}`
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
export function tincKeyChangeRolloutStrategy(
  before: PerHost<TincSettings>,
  after: PerHost<TincSettings>,
  secrets: ReadonlySet<Id>,
): RolloutTransition | null {
  const changed = Object.entries(after).flatMap(([host, { vpns }]) =>
    Object.values(vpns)
      .filter((vpn) => secrets.has(tincKeySecretId(vpn.network, host)))
      .map((vpn) => ({ host, vpn })),
  )
  const [first, ...more] = changed
  if (first === undefined) return null
  // A reinstalled host has lost all its keys and may have a new address. It has no sessions that could be interrupted.
  const isNew = before[first.host] === undefined
  if (more.some(({ host }) => !isNew || host !== first.host))
    return refuseKeyChange(`the keys of ${describeHosts(changed)} change at the same time`)
  const others = isNew ? Object.fromEntries(Object.entries(after).filter(([host]) => host !== first.host)) : after
  const excludedHost = isNew ? first.host : null
  if (!isDeepStrictEqual(withoutKeys(before, excludedHost), withoutKeys(others, excludedHost)))
    return refuseKeyChange(`the key of ${describeHosts(changed)} changes together with other tinc settings`)
  const peerEffect = (peer: string, network: string) => {
    const [previous, next] = [before[peer]?.vpns[network], after[peer]?.vpns[network]]
    return previous === undefined || next === undefined || hasSameEndpoints(first.host, previous, next)
      ? noEffect
      : tincAddPeerActions(peer, next)
  }
  return { kind: 'lockstep', moves: changed.map(({ host, vpn }) => keyChangeMove(host, vpn, peerEffect)) }
}

function hasSameEndpoints(host: string, previous: TincVpnConfigForOneHost, next: TincVpnConfigForOneHost): boolean {
  const hostEndpoints = ({ peers }: TincVpnConfigForOneHost) => peers.find((peer) => peer.host === host)?.endpoints
  return isDeepStrictEqual(hostEndpoints(previous), hostEndpoints(next))
}

/**
 * Returns the settings without the option that says where keys are generated, because it does not affect the daemon.
 * Also omits `excludedHost` from all peer lists.
 */
function withoutKeys(all: PerHost<TincSettings>, excludedHost: string | null): readonly unknown[] {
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

/** `peerEffect` returns the effect on a peer's daemon, given the peer and the VPN. */
function keyChangeMove(
  host: string,
  vpn: TincVpnConfigForOneHost,
  peerEffect: (peer: string, network: string) => HostEffect,
): LockstepMove {
  const peers = vpn.peers.map((peer) => [peer.host, peerEffect(peer.host, vpn.network)] as const)
  return {
    part: `tinc.${vpn.network}`,
    why: `the key of ${host} in the VPN "${vpn.network}" changes`,
    inCharge: host,
    isLast: true,
    stop: {},
    effects: { ...Object.fromEntries(peers), [host]: tincRestartActions(host, vpn) },
    // Established sessions continue whatever the files contain, and a rejected host retries after five seconds.
    apartSeconds: 5,
  }
}

function describeHosts(changed: readonly { readonly host: string; readonly vpn: TincVpnConfigForOneHost }[]): string {
  return changed.map(({ host, vpn }) => `${host} (VPN "${vpn.network}")`).join(' and ')
}

function refuseKeyChange(description: string): RolloutTransition {
  return {
    kind: 'refuse',
    why: `${description}; peers accept a new key only after they have its public key, and quorate can verify that for only one host at a time`,
    manual:
      'Change one key per commit, and deploy each commit before the next. To generate keys on the hosts, switch them one at a time with keys: { HOST: on-host }. If secrets.yaml was only re-encrypted and no value changed, quorate deploy detects that and proceeds.',
  }
}

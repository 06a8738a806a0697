import { isDeepStrictEqual } from 'node:util'
import type { Effect, Id, PerHost, Transition } from '../renderer.ts'
import { leavesBridge } from '../shared/network/leaves-bridge.ts'
import { away, meet, reload, restart } from './effects.ts'
import { keyChange } from './key-change.ts'
import { movedTogether } from './moved-together.ts'
import { renamed } from './renamed.ts'
import type { Peer, TincSettings, Vpn } from './settings.ts'

/** Rolling, but for what all hosts of a VPN have to say alike: its port, the network that it runs over, and the hosts' names. Those change together. */
export function transition(
  before: PerHost<TincSettings>,
  after: PerHost<TincSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): Transition {
  for (const network of networksOf(after)) {
    const moved = readdressed(before, after, network)
    if (moved.length > 1) return refusal(network, moved)
    const bridge = leftBridge(before, after, network)
    if (bridge !== null) return leavesBridge(network, bridge)
  }
  const keyed = keyChange(before, after, secrets)
  if (keyed !== null) return keyed
  const moves = networksOf(after).flatMap(
    (network) => movedTogether(before, after, network) ?? renamed(before, after, network) ?? [],
  )
  if (moves.length > 0) return { kind: 'lockstep', moves }
  const effects = Object.entries(after).map(([host, { vpns }]) => {
    const told = Object.values(vpns).flatMap((vpn): [string, Effect][] => {
      const old = before[host]?.vpns[vpn.network]
      const effect = effectOf(host, old, vpn)
      if (effect === null) return []
      // Whoever is no peer any more is cut off by it: whatever it takes part in has to be over before.
      const cut = (old?.peers ?? []).filter((peer) => !after[peer.host]?.vpns[vpn.network])
      const interrupts = [...effect.interrupts, ...cut.flatMap((peer) => away(peer.host, vpn))]
      return [[`tinc.${vpn.network}`, { ...effect, interrupts }]]
    })
    return [host, Object.fromEntries(told)] as const
  })
  return {
    kind: 'rolling',
    effects: Object.fromEntries(effects.filter(([, told]) => Object.keys(told).length > 0)),
  }
}

/**
 * What one host's daemon has to be told; null where its settings are as before, and where they are not known: then its files tell. Of a VPN that was
 * made by hand and says the same, only the drop-in may be new, and that is no reason for a restart.
 */
function effectOf(host: string, before: Vpn | undefined, after: Vpn): Effect | null {
  if (before === undefined || isDeepStrictEqual(before, after)) return null
  // Whom it looks for is read anew at a reload, and connections that are there stay (measured: no ping of 200 lost on any way).
  const own = (vpn: Vpn) => ({ ...vpn, peers: [], connectTo: [] })
  if (!isDeepStrictEqual(own(before), own(after))) return restart(host, after)
  const asBefore = (old: Peer) => after.peers.some((peer) => isDeepStrictEqual(old, peer))
  return before.peers.every(asBefore) ? meet(host, after) : reload(host, after)
}

/** Hosts, there before and after, that others have to look for at another address of the same network. */
function readdressed(before: PerHost<TincSettings>, after: PerHost<TincSettings>, network: string): readonly string[] {
  return Object.keys(after).filter((host) => {
    const old = before[host]?.vpns[network]
    const now = after[host]?.vpns[network]
    if (old === undefined || now === undefined || old.over !== now.over) return false
    return old.self.endpoints.some((ip) => !now.self.endpoints.includes(ip))
  })
}

/** Where the interface of the VPN takes the address from its bridge. Another bridge is a matter of who makes the bridges. */
function leftBridge(before: PerHost<TincSettings>, after: PerHost<TincSettings>, network: string): string | null {
  const left = Object.keys(after).filter((host) => after[host]?.vpns[network]?.bridge === null)
  return left.map((host) => before[host]?.vpns[network]?.bridge ?? null).find((bridge) => bridge !== null) ?? null
}

function refusal(network: string, hosts: readonly string[]): Transition {
  return {
    kind: 'refuse',
    why: `${hosts.join(' and ')} change their address in the VPN "${network}" at the same time; hosts with new and old files would look for each other in the wrong place, so the VPN would break while one host after the other is changed`,
    manual: "Change one host's address per commit, and run quorate deploy before the next.",
  }
}

function networksOf(all: PerHost<TincSettings>): readonly string[] {
  return [...new Set(Object.values(all).flatMap(({ vpns }) => Object.keys(vpns)))].toSorted()
}

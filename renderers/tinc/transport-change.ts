import type { HostEffect, LockstepMove, PerHost } from '../renderer.ts'
import { tincReloadActions, tincRestartActions } from './effects.ts'
import type { TincSettings, TincVpnConfigForOneHost } from './settings.ts'

/**
 * Handles a change of a VPN's port, underlying network or mode. Hosts with old and new files could not connect to each
 * other, so all hosts change in one step and the VPN is down meanwhile. Returns null if none of these changes.
 */
export function planTincPortOrUnderlayChange(
  before: PerHost<TincSettings>,
  after: PerHost<TincSettings>,
  network: string,
): LockstepMove | null {
  const hosts = Object.entries(after).flatMap(([host, { vpns }]) => {
    const [previous, next] = [before[host]?.vpns[network], vpns[network]]
    return previous === undefined || next === undefined ? [] : [{ host, old: previous, now: next }]
  })
  const first = hosts.find(({ old: previous, now: next }) => hasTransportChanged(previous, next))
  if (first === undefined || hosts.length === 1) return null
  return {
    part: `tinc.${network}`,
    why: describeChange(first.old, first.now),
    inCharge: first.host,
    stop: {},
    effects: Object.fromEntries(
      hosts.map(({ host, old: previous, now: next }) => [
        host,
        moveEffect(host, next, hasTransportChanged(previous, next)),
      ]),
    ),
    // Hosts with the old settings do not disturb hosts with the new settings. They only fail to connect to each other.
    apartSeconds: 10,
  }
}

function hasTransportChanged(previous: TincVpnConfigForOneHost, next: TincVpnConfigForOneHost): boolean {
  return previous.port !== next.port || previous.over !== next.over || hasModeChanged(previous, next)
}

/** Hosts in different modes cannot communicate, and mixed broadcast methods cause packet loops. */
function hasModeChanged(previous: TincVpnConfigForOneHost, next: TincVpnConfigForOneHost): boolean {
  return (
    previous.mode !== next.mode ||
    previous.own !== next.own ||
    previous.detours !== next.detours ||
    previous.options['Broadcast'] !== next.options['Broadcast']
  )
}

/**
 * After reconnecting, hosts may be unable to read each other's packets until the keys expire after 15 s (see
 * settings.ts).
 */
function moveEffect(host: string, vpn: TincVpnConfigForOneHost, needsRestart: boolean): HostEffect {
  return { ...(needsRestart ? tincRestartActions(host, vpn) : tincReloadActions(host, vpn)), maxSeconds: 20 }
}

function describeChange(previous: TincVpnConfigForOneHost, next: TincVpnConfigForOneHost): string {
  if (hasModeChanged(previous, next)) return `the packet forwarding settings of the VPN "${next.network}" change`
  return previous.port === next.port
    ? `the VPN "${next.network}" moves from network "${previous.over}" to "${next.over}"`
    : `the port of the VPN "${next.network}" changes from ${previous.port} to ${next.port}`
}

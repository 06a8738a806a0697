import type { HostEffect, LockstepMove, PerHost } from '../renderer.ts'
import { idsDownDuringTincDisconnect, tincReloadActions, tincRestartActions } from './effects.ts'
import type { TincSettings } from './settings.ts'

/**
 * Handles hosts whose tinc name changes. tinc rejects a host that has no file in hosts/, so all files change in one
 * step. The peers change first, which ends their sessions with the renamed hosts, and then those hosts restart. All
 * other hosts stay connected. Returns null if no name changes.
 */
export function planTincNodeRename(
  before: PerHost<TincSettings>,
  after: PerHost<TincSettings>,
  network: string,
): LockstepMove | null {
  const hosts = Object.entries(after).flatMap(([host, { vpns }]) => {
    const [previous, next] = [before[host]?.vpns[network], vpns[network]]
    return previous === undefined || next === undefined
      ? []
      : [{ host, old: previous, now: next, isRenamed: previous.self.name !== next.self.name }]
  })
  const renamedHosts = hosts.filter(({ isRenamed }) => isRenamed)
  const [first] = renamedHosts
  if (first === undefined || hosts.length === 1) return null
  const interrupts = renamedHosts.flatMap(({ host, now: next }) => idsDownDuringTincDisconnect(host, next))
  const effects = hosts.map(({ host, now: next, isRenamed }): readonly [string, HostEffect] => [
    host,
    // After reconnecting, hosts may be unable to read each other's packets until the keys expire after 15 s (see
    // settings.ts).
    {
      ...(isRenamed ? tincRestartActions(host, next) : { ...tincReloadActions(host, next), interrupts }),
      maxSeconds: 20,
    },
  ])
  return {
    part: `tinc.${network}`,
    why: `the name of ${renamedHosts.map(({ host }) => host).join(' and ')} in the VPN "${network}" changes`,
    inCharge: first.host,
    isLast: true,
    stop: {},
    effects: Object.fromEntries(effects),
    apartSeconds: 10,
  }
}

/** Breaks the link between two nodes while both still reach all other hosts, as can happen between two providers. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { RehearsalEnvironment } from '../twin.ts'

/**
 * line-cut drops packets silently, line-refused makes a router reject them, and line-flapping drops them
 * intermittently.
 */
export const networkLinkFaultNames = ['line-cut', 'line-flapping', 'line-refused'] as const

export type NetworkLinkFaultName = (typeof networkLinkFaultNames)[number]

export function isNetworkLinkFault(name: string): name is NetworkLinkFaultName {
  return networkLinkFaultNames.some((fault) => fault === name)
}

/** How long the link stays broken. This is longer than a node can run without quorum before HA resets it. */
const outageMs = 120_000
/** How long a flapping link stays down, and then up, in each cycle. */
const flapMs = 20_000

/** Breaks the link between the two nodes in `ends`, and restores it before returning. */
export async function injectNetworkLinkFault(
  twin: Pick<RehearsalEnvironment, 'setLinkState'>,
  name: NetworkLinkFaultName,
  ends: readonly [string, string],
) {
  const state = name === 'line-refused' ? 'refused' : 'silent'
  const periodMs = name === 'line-flapping' ? flapMs : outageMs
  for (let elapsedMs = 0; elapsedMs < outageMs; elapsedMs += 2 * periodMs) {
    if (elapsedMs > 0) await sleep(periodMs)
    await twin.setLinkState(ends, 'whole', state)
    await sleep(periodMs)
    await twin.setLinkState(ends, state, 'whole')
  }
}

/**
 * Parses "pve1-pve2" into two node names. Returns null if the text does not name two nodes, or is ambiguous because
 * node names contain hyphens.
 */
export function parseHyphenatedNodePair(text: string, nodes: readonly string[]): readonly [string, string] | null {
  const found = nodes.flatMap((one): readonly (readonly [string, string])[] => {
    const other = text.slice(one.length + 1)
    return text.startsWith(`${one}-`) && other !== one && nodes.includes(other) ? [[one, other]] : []
  })
  return found.length === 1 ? (found[0] ?? null) : null
}

/** Breaks the link between two nodes while both still reach all other hosts, as can happen between two providers. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Twin } from '../twin.ts'

/**
 * line-cut drops packets silently, line-refused makes a router reject them, and line-flapping drops them
 * intermittently.
 */
export const linkFaultNames = ['line-cut', 'line-flapping', 'line-refused'] as const

export type LinkFaultName = (typeof linkFaultNames)[number]

export function isLinkFault(name: string): name is LinkFaultName {
  return linkFaultNames.some((fault) => fault === name)
}

/** Longer than a node can run without quorum before it is reset. */
const outageMs = 120_000
/** How long a flapping link stays down, and then up, in each cycle. */
const flapMs = 20_000

/** Breaks the link between the two nodes in `ends`, and restores it before returning. */
export async function injectLinkFault(
  twin: Pick<Twin, 'setLinkState'>,
  name: LinkFaultName,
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
export function parseLinkEnds(text: string, nodes: readonly string[]): readonly [string, string] | null {
  const found = nodes.flatMap((one): readonly (readonly [string, string])[] => {
    const other = text.slice(one.length + 1)
    return text.startsWith(`${one}-`) && other !== one && nodes.includes(other) ? [[one, other]] : []
  })
  return found.length === 1 ? (found[0] ?? null) : null
}

/** Breaks the link between two nodes while both still reach all other hosts, as can happen between two providers. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { RehearsalEnvironment } from '../twin.ts'
import type { NetworkLinkFaultName } from './fault.ts'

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
    await twin.setLinkState(ends, 'up', state)
    await sleep(periodMs)
    await twin.setLinkState(ends, state, 'up')
  }
}

import type { LabRendering } from '../../bundle/rendering.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntilNoBlockerRemains } from '../../hosts/wait-until-clear.ts'
import { inspectHaState } from '../../hosts/state/inspect.ts'
import { bootTimeoutSeconds } from '../upkeep/health-gates.ts'
import { findMaintenance } from '../../hosts/open-work/list.ts'
import type { InspectedHosts } from '../inspected-hosts.ts'

/** Gives a node in maintenance the time to boot. Does not fail, because the run that follows refuses with the reason. */
export async function waitUntilNodeAnswers(
  { session, clock, facts }: InspectedHosts,
  target: LabRendering,
  node: string,
): Promise<void> {
  if ((facts.get(node)?.ha ?? 'unknown') !== 'unknown' || findMaintenance(facts, target.hosts)?.node !== node) return
  const findBlocker = async () => ((await inspectHaState(node, session)).ha === 'unknown' ? 'HA does not answer' : null)
  await pollUntilNoBlockerRemains(clock, bootTimeoutSeconds * timeoutFactor(target), findBlocker, `${node} to boot`)
}

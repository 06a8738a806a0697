import type { LabRendering } from '../../bundle/rendering.ts'
import { inspectHaState } from '../../hosts/state/inspect.ts'
import { bootTimeoutSeconds } from '../upkeep/health-gates.ts'
import { findMaintenance } from '../../hosts/open-work/list.ts'
import type { InspectedHosts } from '../inspected-hosts.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'

/** Gives a node in maintenance the time to boot. Does not fail, because the run that follows refuses with the reason. */
export async function waitUntilNodeAnswers(hosts: InspectedHosts, target: LabRendering, node: string): Promise<void> {
  const { session, facts } = hosts
  if ((facts.get(node)?.ha ?? 'unknown') !== 'unknown' || findMaintenance(facts, target.hosts)?.node !== node) return
  const findBlocker = async () => ((await inspectHaState(node, session)).ha === 'unknown' ? 'HA does not answer' : null)
  await waitUntilClear(hosts, `${node} to boot`, bootTimeoutSeconds, findBlocker)
}

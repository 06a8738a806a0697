/** Whether what is below /etc/pve can be changed: a node without quorum keeps what it had, and takes nothing. */
import type { Clock } from '../clock.ts'
import { allOf } from '../all-of.ts'
import { lookAt } from '../state/inspect.ts'
import type { Facts } from '../state/facts.ts'
import type { Session } from '../host/session.ts'
import { sharing } from '../state/stores.ts'

/** pmxcfs is started before corosync, and looks for it every 6 s (loop.c, pve-cluster 9.1.6). */
const patienceMs = 15_000
const members = '/etc/pve/.members'
const conf = '/etc/pve/corosync.conf'

/** The nodes that get what these hosts write there. */
export function nodesOf(facts: ReadonlyMap<string, Facts>, writers: readonly string[]): readonly string[] {
  const all = writers.flatMap((host) => sharing(facts, host)).filter(({ pve }) => pve !== null)
  // Where none has a pmxcfs there is nobody to ask.
  return all.some(({ pve }) => pve?.isMounted === true) ? [...new Set(all.map(({ host }) => host))] : []
}

/** By node, why it takes no change; empty where all do, or come to do so in a moment. */
export async function readOnlyOn(
  { session, clock }: { readonly session: Session; readonly clock: Clock },
  nodes: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const until = clock.now() + patienceMs
  for (;;) {
    const whys = await allOf(nodes, async (node) => [node, await faultOn(session, node)] as const)
    const faults = new Map(whys.flatMap(([node, why]) => (why === null ? [] : [[node, why] as const])))
    if (faults.size === 0 || clock.now() >= until) return faults
    await clock.sleep(1000)
  }
}

async function faultOn(session: Session, node: string): Promise<string | null> {
  const { paths, texts } = await lookAt(node, session, [conf], [members])
  return whyReadOnly(texts[members] ?? '', paths[conf]?.kind === 'file')
}

/**
 * By .members as pmxcfs 9.1.6 writes it (status.c). It says nothing of a quorum on a node that is in no cluster, which needs none; nor on one that is, until
 * pmxcfs has found corosync.
 */
export function whyReadOnly(text: string, isInCluster: boolean): string | null {
  if (text === '') return 'pve-cluster.service does not run there'
  if (/"quorate":\s*0/.test(text)) return 'it has no quorum'
  return isInCluster && !/"quorate":\s*1/.test(text) ? 'pve-cluster.service has not found corosync there' : null
}

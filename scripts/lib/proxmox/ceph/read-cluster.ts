/** Asks a Ceph cluster for its daemons and its health. */
import type { Session } from '../../hosts/session.ts'
import { listHostsWithCeph, listHostsWithCephDaemons, type CephCandidate } from './members.ts'
import {
  cephReportCommands,
  listCephMemberNodes,
  parseCephReport,
  UnexpectedCephOutputError,
  type CephReport,
  type CephReportPart,
} from './report.ts'
import { describeCephCommandFailure, runCeph, runCephOnAnyHost, type CephCommandResult } from './run-ceph.ts'
import { hasTimedOut } from '../../hosts/probe-failure.ts'

export type CephReading =
  /** No node is a member. Nodes may still be clients, or have a leftover configuration. */
  | { readonly kind: 'none' }
  | { readonly kind: 'answered'; readonly report: CephReport }
  | { readonly kind: 'no-answer'; readonly why: string }

/**
 * Makes no call if no node has Ceph's daemons or /etc/pve/ceph.conf. Never throws for a failure of Ceph or of a host.
 * `preferred` is asked first.
 */
export async function readCephCluster(
  session: Session,
  nodes: readonly CephCandidate[],
  preferred?: string,
): Promise<CephReading> {
  const [first, ...others] = listHostsWithCeph(nodes).toSorted(
    (a, b) => Number(b === preferred) - Number(a === preferred),
  )
  if (first === undefined) return { kind: 'none' }
  const quorum = await runCephOnAnyHost(session, [first, ...others], cephReportCommands.quorum)
  if (quorum.exit !== 0) {
    // With a leftover configuration, `ceph` gives up by itself and no node has the data of a daemon.
    const isLeftover = !hasTimedOut(quorum) && listHostsWithCephDaemons(nodes).length === 0
    return isLeftover ? { kind: 'none' } : noAnswer(quorum)
  }
  const queryPart = async (part: CephReportPart) =>
    [part, part === 'quorum' ? quorum : await runCeph(session, quorum.host, cephReportCommands[part])] as const
  const results = new Map(await Promise.all((Object.keys(cephReportCommands) as CephReportPart[]).map(queryPart)))
  const failed = [...results.values()].find(({ exit }) => exit !== 0)
  if (failed !== undefined) return noAnswer(failed)
  try {
    const report = parseCephReport(quorum.host, nodes, (part) => results.get(part)?.stdout ?? '')
    return listCephMemberNodes(report).length === 0 ? { kind: 'none' } : { kind: 'answered', report }
  } catch (error) {
    if (!(error instanceof UnexpectedCephOutputError)) throw error
    return noAnswer(results.get(error.part) ?? quorum)
  }
}

function noAnswer(result: CephCommandResult): CephReading {
  return { kind: 'no-answer', why: `Ceph does not answer: ${describeCephCommandFailure(result)}` }
}

/** Keeps a node in its cluster while Ceph still counts on its monitor or OSDs. */
import { refused } from '../../failure.ts'
import { selectCephDaemonsOnNodes, type CephCandidate, type CephReport } from '../ceph/report.ts'
import { readCephCluster } from '../ceph/read-cluster.ts'
import type { Session } from '../../hosts/session.ts'

/**
 * Throws a FailureError if Ceph lists a monitor or an OSD on one of `nodes`, or does not answer. The nodes may be dead,
 * and so missing from `inspected`.
 */
export async function refuseRemovingNodesWithCephDaemons(
  session: Session,
  inspected: readonly CephCandidate[],
  nodes: readonly string[],
  action: 'leave the cluster' | 'be replaced',
): Promise<void> {
  if (nodes.length === 0) return
  const reading = await readCephCluster(session, [...inspected, ...nodes.map((host) => ({ host }))])
  if (reading.kind === 'none') return
  if (reading.kind === 'no-answer') {
    const names = nodes.join(', ')
    const what = `${names} cannot ${action} until Ceph confirms that no monitor or OSD is left there. ${reading.why}`
    const next = 'restore the quorum of the monitors, so that "ceph status" answers, and run again'
    throw refused('node-has-ceph-daemons', names, { what, next })
  }
  for (const node of nodes) {
    const { daemons, steps } = describeRemoval(reading.report, node)
    if (daemons.length === 0) continue
    const what = `${node} cannot ${action}, because Ceph still lists ${daemons.join(', ')} there`
    const next = `on another Ceph node: ${steps.join('; ')}; then run again`
    throw refused('node-has-ceph-daemons', node, { what, next })
  }
}

/** Uses `ceph`, because the commands of Proxmox VE only work on the daemon's own node, which may be dead. */
function describeRemoval(report: CephReport, node: string) {
  const monitors = selectCephDaemonsOnNodes(report.monitors, [node]).map(({ id }) => id)
  const osds = selectCephDaemonsOnNodes(report.osds, [node])
  const ids = osds.map(({ id }) => id).join(' ')
  const stop = `run "systemctl stop ceph-osd.target" on ${node}`
  // With as many replicas as nodes, the data of a dead node has nowhere to go, so safe-to-destroy would never succeed.
  const drain = osds.some(({ isUp }) => isUp)
    ? `wait until "ceph osd safe-to-destroy ${ids}" succeeds, which needs enough other nodes for all replicas; ${stop}`
    : 'check that "ceph pg stat" shows all placement groups as active, because the next command gives up the data on these OSDs'
  const steps = osds.length === 0 ? [] : [`ceph osd out ${ids}`, drain]
  for (const { id } of osds) steps.push(`ceph osd purge ${id} --yes-i-really-mean-it`)
  for (const id of monitors)
    steps.push(`ceph mon remove ${id}`, `delete [mon.${id}] and its address in mon_host from ceph.conf`)
  return { daemons: [...monitors.map((id) => `mon.${id}`), ...osds.map(({ id }) => `osd.${id}`)], steps }
}

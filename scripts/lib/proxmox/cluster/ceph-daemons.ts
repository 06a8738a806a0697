/** Keeps a node in its cluster while Ceph still counts on its monitor or OSDs. */
import { refused } from '../../failure.ts'
import type { CephCandidate } from '../ceph/members.ts'
import { readCephCluster } from '../ceph/read-cluster.ts'
import { selectCephDaemonsOnNodes, type CephReport } from '../ceph/report.ts'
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
    throw refused('node-has-ceph-daemons', names, {
      what,
      next: 'restore the quorum of the monitors, so that "ceph status" answers, and run again',
    })
  }
  for (const node of nodes) {
    const { daemons, steps } = describeRemoval(reading.report, node)
    if (daemons.length === 0) continue
    const what = `${node} cannot ${action}, because Ceph still lists ${daemons.join(', ')} there`
    throw refused('node-has-ceph-daemons', node, {
      what,
      next: `on another Ceph node: ${steps.join('; ')}; then run again`,
    })
  }
}

/** Uses `ceph`, because the commands of Proxmox VE only work on the daemon's own node, which may be dead. */
function describeRemoval(report: CephReport, node: string) {
  const monitors = selectCephDaemonsOnNodes(report.monitors, [node]).map(({ id }) => id)
  const osds = selectCephDaemonsOnNodes(report.osds, [node])
  const ids = osds.map(({ id }) => id).join(' ')
  // With as many replicas as nodes, the data of a dead node has nowhere to go, so safe-to-destroy would never succeed.
  const drain = osds.some(({ isUp }) => isUp)
    ? [
        `wait until "ceph osd safe-to-destroy ${ids}" succeeds, which needs enough other nodes for all replicas`,
        `run "systemctl stop ceph-osd.target" on ${node}`,
      ]
    : [
        'check that "ceph pg stat" shows all placement groups as active, because the next command gives up the data on these OSDs',
      ]
  const purge = osds.map(({ id }) => `ceph osd purge ${id} --yes-i-really-mean-it`)
  const steps = [
    ...(osds.length === 0 ? [] : [`ceph osd out ${ids}`, ...drain, ...purge]),
    ...monitors.flatMap((id) => [
      `ceph mon remove ${id}`,
      `delete [mon.${id}] and its address in mon_host from ceph.conf`,
    ]),
  ]
  return { daemons: [...monitors.map((id) => `mon.${id}`), ...osds.map(({ id }) => `osd.${id}`)], steps }
}

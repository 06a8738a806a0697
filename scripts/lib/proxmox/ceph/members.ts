/** Finds the hosts that may belong to a Ceph cluster, and the host on which each daemon runs. Pure. */
import type { HostFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** The lab's nodes. A node that was not inspected has only its name. */
export interface CephCandidate extends Pick<HostFacts, 'host' | 'ceph'> {
  /** services/ceph.yaml lists the node, so its configuration is not a leftover. */
  readonly isListed?: boolean
}

/** The hosts on which `ceph` is worth running, those with daemons first. Empty in a lab without Ceph. */
export function listHostsWithCeph(nodes: readonly CephCandidate[]): readonly string[] {
  const clients = nodes.filter(({ ceph }) => ceph?.daemons.length === 0).map(({ host }) => host)
  return unique([...listHostsWithCephDaemons(nodes), ...clients])
}

/** The members according to their disks and the lab, which is all that is known while Ceph does not answer. */
export function listHostsWithCephDaemons(nodes: readonly CephCandidate[]): readonly string[] {
  return nodes
    .filter(({ ceph, isListed }) => ceph !== undefined && (ceph.daemons.length > 0 || isListed === true))
    .map(({ host }) => host)
}

/**
 * Returns the node that runs `daemon` ("osd.3"), or null if it runs outside the lab. `name` is the daemon's own name or
 * its CRUSH host, which is usually a short host name or an FQDN, but may be anything.
 */
export function findCephDaemonNode(nodes: readonly CephCandidate[], daemon: string, name: string): string | null {
  const [shortName] = name.toLowerCase().split('.')
  const node =
    nodes.find(({ host }) => host.toLowerCase() === shortName) ??
    nodes.find(({ ceph }) => ceph?.daemons.includes(daemon) === true)
  return node?.host ?? null
}

/**
 * Guards a node's identity. Proxmox VE takes a node's name from its host name, and its address from what that name
 * resolves to.
 */
import { formatTextWithPlaceholderNames } from '../../bundle/text.ts'
import { refused } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { ClusterMembershipPlan } from '../../proxmox/cluster/plan-membership.ts'
import { parsePmxcfsMembersFile, readPmxcfsMembersFile } from '../../proxmox/cluster/quorum.ts'
import { findBundleFileByPath } from '../../hosts/state/bundle-lookup.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { DeploymentRun } from '../../engine/run.ts'

/**
 * Throws a FailureError if a server would join the cluster under a different name than in the lab. pvecm has no option
 * to set the name.
 */
export async function refuseHostNameMismatch(
  { session }: Pick<DeploymentRun, 'session'>,
  membershipPlan: ClusterMembershipPlan | null,
): Promise<void> {
  if (membershipPlan === null) return
  const newMembers = [
    ...(membershipPlan.founder === null ? [] : [membershipPlan.founder]),
    ...membershipPlan.joiningNodes,
  ]
  const hostNames = await mapConcurrently(newMembers, async ({ host }) => {
    return { host, name: parsePmxcfsMembersFile(await readPmxcfsMembersFile(session, host)).name }
  })
  const mismatched = hostNames.filter(({ host, name }) => name !== host)
  if (mismatched.length === 0) return
  throw refused('node-identity-mismatch', mismatched.map(({ host }) => host).join(', '), {
    what: mismatched
      .map(
        ({ host, name }) =>
          `${host} has the host name ${JSON.stringify(name)} and would join the cluster under that name`,
      )
      .join('; '),
    next: "rename the node in the lab, or, if the server has no guests, write the lab's name for it in /etc/hostname and /etc/hosts and reboot it",
  })
}

/**
 * Throws a FailureError if /etc/hosts would resolve a member's name to another of its addresses. The cluster would
 * notice only at the next reboot, after the rollback timer is gone. The change is allowed if the node's old address is
 * being removed.
 */
export async function refuseNodeAddressChange(
  { session, acceptOutage }: Pick<DeploymentRun, 'acceptOutage' | 'session'>,
  state: RolloutState,
): Promise<void> {
  const { rollout, facts, target } = state
  const changes = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const nodes = changes
    .filter(
      ({ host, path, kind }) =>
        path === '/etc/hosts' && kind !== 'removed' && facts.get(host)?.pve?.nodes.includes(host),
    )
    .map(({ host }) => host)
    .filter((host) => !acceptOutage.includes(`address@${host}`))
  const found = await mapConcurrently(nodes, async (host) => {
    const bundle = target.hosts[host]
    const fileText = (path: string) =>
      formatTextWithPlaceholderNames(
        target.contents[(bundle && findBundleFileByPath(bundle, path)?.content) ?? ''] ?? [],
      )
    const lines = fileText('/etc/hosts')
      .split('\n')
      .map((line) => line.split(/\s+/))
    const wanted = lines.find(([first = '#', ...names]) => !first.startsWith('#') && names.includes(host))?.[0]
    const address = parsePmxcfsMembersFile(await readPmxcfsMembersFile(session, host)).addresses.get(host)
    if (address === undefined || wanted === undefined || wanted === address) return []
    const keepsOldAddress =
      bundle?.way.addresses.includes(address) === true || fileText('/etc/network/interfaces').includes(` ${address}/`)
    return keepsOldAddress
      ? [{ host, what: `/etc/hosts would resolve ${host} to ${wanted}, but the cluster knows it as ${address}` }]
      : []
  })
  const moved = found.flat()
  if (moved.length === 0) return
  throw refused('node-identity-mismatch', moved.map(({ host }) => host).join(', '), {
    what: `${moved.map(({ what }) => what).join('; ')}; the other nodes would not use the new address until after a reboot`,
    next: `in services/hosts.yaml, specify the network of the current addresses, or add --accept-outage ${moved.map(({ host }) => `address@${host}`).join(' ')} and then run "systemctl restart pve-cluster" on each node`,
  })
}

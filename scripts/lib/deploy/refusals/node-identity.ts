/** Guards a node's identity. Proxmox VE takes its name from the host name, and its address from what that resolves to. */
import { refused } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import type { ClusterMembershipPlan } from '../../proxmox/cluster/plan-membership.ts'
import { parsePmxcfsMembersFile, readPmxcfsMembersFile } from '../../proxmox/cluster/quorum.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import type { HostComparison } from '../compare-with-hosts.ts'
import { isFirstDeployment } from '../commit-records.ts'
import { listPlannedChanges, plannedFileText } from '../step-writes.ts'
import { findNodeAddressChange, nodeAddressError, resolveName } from './node-rules.ts'

const orRenameServer =
  "or, if the server has no guests, write the lab's name for it in /etc/hostname and /etc/hosts and reboot it"

/** A server must join the cluster under its name in the lab, and pvecm has no option to set the name. */
export async function refuseHostNameMismatch(run: DeploymentRun, plan: ClusterMembershipPlan | null): Promise<void> {
  if (plan === null) return
  const newMembers = plan.founder === null ? plan.joiningNodes : [plan.founder, ...plan.joiningNodes]
  const hostNames = await mapConcurrently(newMembers, async ({ host }) => {
    return { host, name: parsePmxcfsMembersFile(await readPmxcfsMembersFile(run.session, host)).name }
  })
  const mismatched = hostNames.filter(({ host, name }) => name !== host)
  if (mismatched.length === 0) return
  const problems = mismatched.map(
    ({ host, name }) => `${host} has the host name ${JSON.stringify(name)} and would join the cluster under that name`,
  )
  throw refused('node-identity-mismatch', mismatched.map(({ host }) => host).join(', '), {
    what: problems.join('; '),
    next: `rename the node in the lab, ${orRenameServer}`,
  })
}

/**
 * Compares the host name of each node outside a cluster with the lab. Proxmox VE forwards a request for any other name to
 * that node (pve-manager, CLI/pvesh.pm), and pve-cluster starts only if the host name resolves. Other changes work under
 * either name, so the first deployment only warns. Later runs ask a node only if they depend on its name.
 */
export async function checkStandaloneHostNames(run: DeploymentRun, comparison: HostComparison): Promise<void> {
  const { facts, membershipPlan: plan, assessment, target } = comparison
  const joining = [plan?.founder ?? [], plan?.joiningNodes ?? []].flat().map(({ host }) => host)
  const newGuests = Object.entries(target.guests ?? {}).filter(
    ([guest]) => facts.get(guest)?.isUncreated === true && isSelectedByOnly(run, guest),
  )

  await mapConcurrently([...facts.values()], async ({ host, pve, manifest }) => {
    if (pve?.isMounted !== true || joining.includes(host) || target.hosts[host]?.leaves === true) return
    // The only member of a cluster counts as a single node.
    if (pve.nodes.length > 1 && pve.nodes.includes(host)) return

    const guests = newGuests.filter(([, { node }]) => node === host).map(([guest]) => guest)
    const getsHostsFile = assessment.changes.some(
      (change) => change.host === host && change.path === '/etc/hosts' && change.kind === 'new',
    )
    const isFirst = manifest === null && isSelectedByOnly(run, host)
    if (!isFirst && !getsHostsFile && guests.length === 0) return

    const { name } = parsePmxcfsMembersFile(await readPmxcfsMembersFile(run.session, host))
    if (name === host) return
    if (name === '') return reportWarningsOnce(run, [`the host name of ${host} cannot be read from /etc/pve/.members`])

    const effects = guests.length === 0 ? [] : [`Proxmox VE cannot create ${guests.join(', ')} on a node named ${host}`]
    if (getsHostsFile && resolveName(plannedFileText(target, host, '/etc/hosts') ?? '', name) === undefined)
      effects.push('pve-cluster would not start with the new /etc/hosts, which lacks that name')

    const problem = `${host} has the host name ${JSON.stringify(name)}`
    const isRecorded = manifest !== null || (run.apply && effects.length === 0)
    const release = isRecorded ? `run "quorate release ${host} --apply", then ` : ''
    const next = `${release}rename the node to ${name} in the lab, ${orRenameServer}`
    if (effects.length > 0)
      throw refused('node-identity-mismatch', host, { what: `${problem}, so ${effects.join(', and ')}`, next })
    reportWarningsOnce(run, [`${problem}, so quorate cannot manage its guests and storages; ${next}`])
  })
}

/**
 * Throws a FailureError if /etc/hosts would resolve a member's name to another of its addresses. The cluster would
 * notice only at the next reboot, after the rollback timer is gone. The change is allowed if the node's old address is
 * being removed, and if it continues the first deployment, which has formed the cluster before writing the file.
 */
export async function refuseNodeAddressChange(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { rollout, facts, target } = state
  const changes = listPlannedChanges(rollout).filter(({ path, kind }) => path === '/etc/hosts' && kind !== 'removed')
  const isFirst = isFirstDeployment(run, facts)
  const found = await mapConcurrently(changes, async ({ host }) => {
    const pve = facts.get(host)?.pve
    if (pve?.nodes.includes(host) !== true || run.acceptOutage.includes(`address@${host}`)) return []
    if (isFirst && pve.confHashAfterJoin !== null) return []
    const address = parsePmxcfsMembersFile(await readPmxcfsMembersFile(run.session, host)).addresses.get(host)
    const change = findNodeAddressChange(target, host, address)
    if (change === null) return []
    // An earlier run has changed the address, and pve-cluster has not been restarted since.
    const { texts } = await inspectFilesOnHost(host, run.session, [], ['/etc/hosts'])
    return resolveName(texts['/etc/hosts'] ?? '', host) === change.wanted ? [] : [change]
  })
  const moved = found.flat()
  if (moved.length > 0) throw nodeAddressError(moved)
}

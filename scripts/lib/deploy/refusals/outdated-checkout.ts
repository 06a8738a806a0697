/** Refuses a checkout that lacks the hosts' commit, usually after a forgotten "git pull". */
import { isNewer, type Checkout } from '../../bundle/revisions/checkout.ts'
import { unshallowAdvice } from '../../bundle/revisions/git.ts'
import { isHostManifestUpToDate } from '../../engine/host-records.ts'
import { mayRollBackHost, type DeployRequest } from '../../engine/request.ts'
import { refused } from '../../failure.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { describeNewerHosts, readHostCommits, type NewerHost } from '../../hosts/state/host-commits.ts'

export type OwnershipRequest = Pick<
  DeployRequest,
  'target' | 'apply' | 'report' | 'checkout' | 'commitSource' | 'mayRollBack'
>

/**
 * Throws a FailureError (exit 4) if the run would revert hosts from a commit that this clone does not contain. A dry
 * run only reports it. Hosts that are already up to date are ignored, whatever their commit.
 */
export async function refuseStaleGitCheckout(
  facts: LabFacts,
  request: OwnershipRequest,
  pullAdvice?: string,
): Promise<void> {
  const { target, apply, report, checkout } = request
  if (checkout === undefined) return
  const guarded = [...facts.values()].filter(({ host }) => !mayRollBackHost(request, host))
  const newer = await readHostCommits(guarded, checkout).listNewerHosts()
  const changing = newer.filter(({ host }) => !isHostManifestUpToDate(facts.get(host)!, target.hosts[host]))
  if (changing.length === 0) return

  const what = describeNewerHosts(changing)
  const next = (await checkout.isShallow())
    ? `${unshallowAdvice} and try again`
    : (pullAdvice ?? (await adviseDeployment(request, checkout, changing)))
  const where = changing.map(({ host }) => host)
  if (apply) throw refused('hosts-ahead', abbreviateHostList(where), { what, next })
  report({ kind: 'warning', detail: `${what}, so --apply would refuse to start (${next})` })
}

/** If the clone has the hosts' commits and all of the origin's main branch, those commits come from another branch. */
async function adviseDeployment(
  { commitSource }: OwnershipRequest,
  checkout: Checkout,
  hosts: readonly NewerHost[],
): Promise<string> {
  const origin = commitSource?.branch?.originCommit
  const relations = await Promise.all(hosts.map(({ commit }) => checkout.relate(commit)))
  const isUnmerged = origin !== undefined && !relations.includes('unknown') && !isNewer(await checkout.relate(origin))
  const update = isUnmerged ? 'merge the branch that has that commit, run "git pull"' : 'run "git pull"'
  return `${update} and deploy again; to roll back deliberately: quorate deploy --apply --at HEAD`
}

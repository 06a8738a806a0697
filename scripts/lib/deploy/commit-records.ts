/** Plans what the hosts record about their commits. */
import { isNewer, type Checkout } from '../bundle/revisions/checkout.ts'
import type { DeployRequest } from '../engine/request.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { findLastFailedDeployment } from '../hosts/open-work/list.ts'
import type { HostFacts, LabFacts, UndoneCommit } from '../hosts/state/facts.ts'
import { readHostCommits, type HostCommits } from '../hosts/state/host-commits.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { collectWrittenHosts } from './step-writes.ts'
import { listGuestStatesOnHost } from '../hosts/state/guest-state.ts'

/** A commit that is never merged would otherwise stay on record for good. */
const maxUndoneCommits = 5

/** Whether no commit has reached any host completely. An earlier attempt may have done a part of the work. */
export function isFirstDeployment({ deployedCommit }: Pick<DeployRequest, 'deployedCommit'>, facts: LabFacts): boolean {
  return deployedCommit == null && readHostCommits(facts.values()).newest === null
}

export async function planCommitRecords(
  { commit, only, checkout }: Pick<DeployRequest, 'commit' | 'only' | 'checkout'>,
  facts: readonly HostFacts[],
  { waves, byHand = [] }: Rollout,
  heldParts: readonly { readonly host: string }[] = [],
): Promise<Pick<RolloutState, 'lastCommits' | 'undoneCommits' | 'staleRecords'>> {
  const commits = readHostCommits(facts, checkout)
  const written = collectWrittenHosts(waves.flat())
  const isComplete = commit !== null && only.length === 0 && byHand.length === 0
  const failed = findLastFailedDeployment(facts)?.commit ?? null

  const lastCommits: Record<string, string> = {}
  const undoneCommits: Record<string, readonly UndoneCommit[]> = {}
  const staleRecords = new Set<string>()
  await mapConcurrently(facts, async (fact) => {
    const { host } = fact
    const last = commits.commitOf(host)
    const isForeign = checkout !== undefined && (await hasRecordOfOtherBranch(fact, checkout))
    if (last !== null && !isForeign) lastCommits[host] = last

    const failedHere = fact.failedRunRecord === undefined ? null : failed
    undoneCommits[host] = await listUndoneCommits(fact, [last, failedHere], checkout)
    if (!isComplete || written.has(host)) return
    // At an older commit, the host would seem to have missed the change that is left out.
    if (fact.deployed?.commit !== commit && heldParts.some((part) => part.host === host)) staleRecords.add(host)
    if (isForeign || failedHere !== null || (await hasMissedDestroyKey(fact, commits, checkout))) staleRecords.add(host)
  })
  return { lastCommits, undoneCommits, staleRecords }
}

/** After a squash merge, such a record would refuse every clone that lacks the deleted branch. */
async function hasRecordOfOtherBranch({ host, deployed }: HostFacts, checkout: Checkout): Promise<boolean> {
  const relation = await readHostCommits([{ host, deployed }], checkout).relationTo(host)
  if (relation === 'unknown') return !(await checkout.isShallow())
  return relation === 'squashed' || relation === 'other-branch'
}

/**
 * A commit that takes "destroy" back may change no file. The nodes record it all the same, because a clone with that key
 * could not tell otherwise that it is outdated.
 */
async function hasMissedDestroyKey(
  fact: HostFacts,
  commits: HostCommits,
  checkout: Checkout | undefined,
): Promise<boolean> {
  const { host, pve } = fact
  const commit = commits.commitOf(host)
  if (pve === null || commit === null || checkout === undefined) return false
  if ((await commits.relationTo(host)) !== 'behind') return false

  const gone = listGuestStatesOnHost(fact).flatMap(({ node, destruction }) =>
    node === null && destruction !== undefined ? [destruction.record.name] : [],
  )
  return (await checkout.listChangedDestroyKeys(commit)).some((guest) => !gone.includes(guest))
}

/**
 * The commits that the host has had, and that the checkout lacks. `replaced` are those that the host's records name
 * now. Without this list, the first run of an outdated clone would erase what must also stop its second run.
 */
export async function listUndoneCommits(
  { deployed }: Pick<HostFacts, 'deployed'>,
  replaced: readonly (string | null)[],
  checkout: Checkout | undefined,
): Promise<readonly UndoneCommit[]> {
  const all = [...(deployed?.undone ?? [])]
  if (checkout === undefined) return all
  for (const commit of replaced)
    if (commit !== null && !all.some((each) => each.commit === commit)) all.push({ commit, by: checkout.commit })

  const relations = await Promise.all(all.map(({ commit }) => checkout.relate(commit)))
  return all.filter((_, index) => isNewer(relations[index] ?? null)).slice(-maxUndoneCommits)
}

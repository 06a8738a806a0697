/** Which commit each host's record names during and after a run. The check for a clone that is behind relies on it. */
import type { Rollout } from '../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { DeployRequest } from '../engine/request.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { findLastFailedDeployment } from '../hosts/open-work/list.ts'

/** The last commit that was completely deployed to the host, or that passed over it while it was stopped. */
export function readLastCommit({ deployed, missed }: Pick<HostFacts, 'deployed' | 'missed'>): string | null {
  return missed?.commit ?? deployed?.commit ?? deployed?.lastCommit ?? null
}

export async function planHostCommits(
  run: Pick<DeployRequest, 'commit' | 'only' | 'isOnOtherBranch'>,
  facts: readonly HostFacts[],
  { waves, byHand = [] }: Rollout,
): Promise<Pick<RolloutState, 'lastCommits' | 'staleRecords'>> {
  const hosts = await mapConcurrently(facts, async (fact) => {
    const own = readLastCommit({ deployed: fact.deployed })
    return {
      ...fact,
      last: readLastCommit(fact),
      isForeign: own !== null && (await run.isOnOtherBranch?.(own)) === true,
    }
  })
  const written = new Set(waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const isComplete = run.commit !== null && run.only.length === 0 && byHand.length === 0
  const hasFailed = findLastFailedDeployment(facts) !== null
  const stale = hosts.filter(
    ({ host, isForeign, failedRunRecord }) =>
      isComplete && !written.has(host) && (isForeign || (hasFailed && failedRunRecord !== undefined)),
  )
  return {
    lastCommits: Object.fromEntries(
      hosts.flatMap(({ host, last, isForeign }) => (last === null || isForeign ? [] : [[host, last]])),
    ),
    staleRecords: new Set(stale.map(({ host }) => host)),
  }
}

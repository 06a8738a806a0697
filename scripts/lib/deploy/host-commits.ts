/** Which commit each host's record names, and whether the checkout lacks it, usually after a forgotten "git pull". */
import type { Rollout } from '../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { DeployRequest } from '../engine/request.ts'
import type { HostFacts, LabFacts } from '../hosts/state/facts.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { findLastFailedDeployment } from '../hosts/open-work/list.ts'
import { unshallowAdvice } from '../bundle/revisions/git.ts'
import { refused } from '../failure.ts'
import { abbreviateHostList } from '../hosts/host-selection.ts'
import { isHostManifestUpToDate } from '../engine/host-records.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'
import { collectWrittenHosts } from './step-writes.ts'

export type OwnershipRequest = Pick<DeployRequest, 'target' | 'apply' | 'report' | 'isInHistory' | 'isShallowClone'>

/** The commit deployed on a host. */
export interface HostDeployedCommit {
  readonly host: string
  /** The full hash, or null if the host is not at any commit. */
  readonly commit: string | null
}

/** The last commit that was completely deployed to the host, or that passed over it while it was stopped. */
export function readLastCommit({ deployed, missed }: Pick<HostFacts, 'deployed' | 'missed'>): string | null {
  return missed?.commit ?? deployed?.commit ?? deployed?.lastCommit ?? null
}

/** Whether no commit has reached any host completely. An earlier attempt may have done a part of the work. */
export function isFirstDeployment({ deployedCommit }: Pick<DeployRequest, 'deployedCommit'>, facts: LabFacts): boolean {
  return deployedCommit == null && [...facts.values()].every((fact) => readLastCommit(fact) === null)
}

export async function planHostCommits(
  run: Pick<DeployRequest, 'commit' | 'only' | 'isOnOtherBranch'>,
  facts: readonly HostFacts[],
  { waves, byHand = [] }: Rollout,
): Promise<Pick<RolloutState, 'lastCommits' | 'staleRecords'>> {
  const isForeign = await mapConcurrently(facts, async ({ deployed }) => {
    const own = readLastCommit({ deployed })
    return own !== null && (await run.isOnOtherBranch?.(own)) === true
  })
  const written = collectWrittenHosts(waves.flat())
  const isComplete = run.commit !== null && run.only.length === 0 && byHand.length === 0
  const hasFailed = findLastFailedDeployment(facts) !== null
  const lastCommits: Record<string, string> = {}
  const staleRecords = new Set<string>()
  for (const [index, fact] of facts.entries()) {
    const last = readLastCommit(fact)
    if (last !== null && !isForeign[index]) lastCommits[fact.host] = last
    const isStale = isForeign[index] || (hasFailed && fact.failedRunRecord !== undefined)
    if (isStale && isComplete && !written.has(fact.host)) staleRecords.add(fact.host)
  }
  return { lastCommits, staleRecords }
}

/**
 * Throws a FailureError (exit 4) if the run would revert hosts from a commit that this clone does not contain. A dry
 * run only reports it. Hosts that are already up to date are ignored, whatever their commit.
 */
export async function refuseStaleGitCheckout(
  facts: LabFacts,
  { target, apply, report, isInHistory, isShallowClone }: OwnershipRequest,
  pullAdvice = 'run "git pull" and deploy again; to roll back deliberately: quorate deploy --apply --at HEAD',
): Promise<void> {
  if (isInHistory === undefined) return
  const all = [...facts.values()].map((fact) => ({ host: fact.host, commit: readLastCommit(fact), fact }))
  const newer = await findHostsAheadOfCheckout(all, isInHistory)
  const changing = newer.filter(({ host, fact }) => !isHostManifestUpToDate(fact, target.hosts[host]))
  if (changing.length === 0) return
  const what = describeHostsAheadOfCheckout(changing)
  const next = (await isShallowClone?.()) === true ? `${unshallowAdvice} and try again` : pullAdvice
  const where = changing.map(({ host }) => host)
  if (apply) throw refused('hosts-ahead', abbreviateHostList(where), { what, next })
  report({ kind: 'waiting', detail: `${what}, so --apply would refuse to start (${next})` })
}

/** Returns the hosts whose commit is not in the history of the checkout. */
export async function findHostsAheadOfCheckout<T extends HostDeployedCommit>(
  all: readonly T[],
  isInHistory: (commit: string) => Promise<boolean>,
): Promise<readonly T[]> {
  const commits = new Set(all.flatMap(({ commit }) => commit ?? []))
  const results = await Promise.all([...commits].map(async (commit) => [commit, await isInHistory(commit)] as const))
  const newer = new Set(results.flatMap(([commit, isKnown]) => (isKnown ? [] : [commit])))
  return all.filter(({ commit }) => commit !== null && newer.has(commit))
}

/** For example "n1, n2 are at 1234567, which …". Requires at least one host. */
export function describeHostsAheadOfCheckout(newer: readonly HostDeployedCommit[]): string {
  const texts = [...groupByKey(newer, ({ commit }) => commit)].map(([commit, group]) => {
    const hosts = group.map(({ host }) => host)
    return `${abbreviateHostList(hosts)} ${inflect(hosts, 'is', 'are')} at ${commit?.slice(0, 7)}`
  })
  return `${texts.join('; ')}, which is not in the history of this checkout`
}

/** Detects hosts at a commit that the checkout does not contain, usually because of a forgotten "git pull". */
import { unshallowAdvice } from '../../bundle/revisions/git.ts'
import { refused } from '../../failure.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { readLastCommit } from '../host-commits.ts'
import { isHostManifestUpToDate } from '../../engine/record-manifests.ts'
import type { DeployRequest } from '../../engine/request.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'

/** The commit deployed on a host. */
export interface HostDeployedCommit {
  readonly host: string
  /** The full hash, or null if the host is not at any commit. */
  readonly commit: string | null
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
  const commits = unique(newer.map(({ commit }) => commit))
  const texts = commits.map((commit) => {
    const hosts = newer.filter((entry) => entry.commit === commit).map(({ host }) => host)
    return `${abbreviateHostList(hosts)} ${inflect(hosts, 'is', 'are')} at ${commit?.slice(0, 7)}`
  })
  return `${texts.join('; ')}, which is not in the history of this checkout`
}

/**
 * Throws a FailureError (exit 4) if the run would revert hosts from a commit that this clone does not contain. A dry
 * run only reports it. Hosts that are already up to date are ignored, whatever their commit.
 */
export async function refuseStaleGitCheckout(
  facts: LabFacts,
  {
    target,
    apply,
    report,
    isInHistory,
    isShallowClone,
  }: Pick<DeployRequest, 'target' | 'apply' | 'report' | 'isInHistory' | 'isShallowClone'>,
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

/** Says which commit each host is at, and how that commit relates to the checkout. Every command asks this module. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { isNewer, type Checkout, type CommitRelation } from '../../bundle/revisions/checkout.ts'
import { abbreviateHostList } from '../host-selection.ts'
import type { DeployedCommitRecord, HostFacts } from './facts.ts'

/** What a host says about its commit. A node can say it for one of its guests. */
export interface HostCommitRecords extends Pick<HostFacts, 'host' | 'missed'> {
  readonly deployed: Omit<DeployedCommitRecord, 'rollout'> | null
}

/** A host keeps an older commit on record if the later ones did not change its files. */
export interface HostCommits {
  /** The last commit that was completely deployed to the host, or that passed over it while it was stopped. */
  commitOf(host: string): string | null
  /** The commit whose files the host has. Null while the host is partway between two commits. */
  exactCommitOf(host: string): string | null
  /** Null if the host has no commit. Without a checkout, every commit is unknown. */
  relationTo(host: string): Promise<CommitRelation | null>
  /** The most recently deployed commit. */
  readonly newest: string | null
  /** The commits that were deployed after the one of refs/quorate/deployed, most recent first. */
  listCommitsAfterRef(): Promise<readonly string[]>
  /** The commit that every host should have, which is the ref's unless the hosts know a later one. */
  findExpectedCommit(): Promise<string | null>
  /** The hosts whose commit is not in the history of the checkout. */
  listNewerHosts(): Promise<readonly NewerHost[]>
}

export interface NewerHost {
  readonly host: string
  readonly commit: string
}

/** `checkout` is absent outside a repository and before its first commit. git runs only when an answer needs it. */
export function readHostCommits(facts: Iterable<HostCommitRecords>, checkout?: Checkout): HostCommits {
  const records = new Map([...facts].map((record) => [record.host, record]))
  const commitOf = (host: string) => {
    const { missed, deployed } = records.get(host) ?? {}
    return missed?.commit ?? deployed?.commit ?? deployed?.lastCommit ?? null
  }
  const relationTo = async (host: string) => {
    const commit = commitOf(host)
    return commit === null ? null : ((await checkout?.relate(commit)) ?? 'unknown')
  }

  const byTime = [...records.values()].toSorted((a, b) => (readCommitTime(a) < readCommitTime(b) ? 1 : -1))
  const newestFirst = unique(byTime.flatMap(({ host }) => commitOf(host) ?? []))
  const listCommitsAfterRef = async () => {
    const commits: string[] = []
    for (const commit of newestFirst) {
      if ((await checkout?.isCoveredByRef(commit)) === true) break
      commits.push(commit)
    }
    return commits
  }

  return {
    commitOf,
    exactCommitOf: (host) => records.get(host)?.deployed?.commit ?? null,
    relationTo,
    newest: newestFirst[0] ?? null,
    listCommitsAfterRef,
    findExpectedCommit: async () => (await listCommitsAfterRef())[0] ?? checkout?.deployed ?? null,
    async listNewerHosts() {
      const hosts = [...records.keys()]
      const relations = await Promise.all(hosts.map(relationTo))
      const newer = hosts.filter((_, index) => isNewer(relations[index] ?? null))
      return newer.map((host) => ({ host, commit: commitOf(host) ?? '' }))
    },
  }
}

/** Empty for a host that is partway between two commits, because its record has the time of the unfinished run. */
function readCommitTime({ missed, deployed }: HostCommitRecords): string {
  return missed?.at ?? (deployed?.commit == null ? '' : deployed.at)
}

/** For example "n1, n2 are at 1234567, which …". Requires at least one host. */
export function describeNewerHosts(newer: readonly NewerHost[]): string {
  const texts = [...Map.groupBy(newer, ({ commit }) => commit)].map(([commit, group]) => {
    const hosts = group.map(({ host }) => host)
    return `${abbreviateHostList(hosts)} ${inflect(hosts, 'is', 'are')} at ${commit.slice(0, 7)}`
  })
  return `${texts.join('; ')}, which is not in the history of this checkout`
}

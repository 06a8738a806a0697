/** Hosts that are at a commit which what is checked out does not contain: mostly somebody has forgotten "git pull". */
import { FailureError, nothingChanged } from '../../../failure.ts'
import { few } from '../arrival.ts'
import type { Facts } from '../../state/facts.ts'
import { isHeld } from '../record.ts'
import type { DeployRequest } from '../../request.ts'

/** What a host is at. */
export interface At {
  readonly host: string
  /** The full hash; null where it is at no commit. */
  readonly commit: string | null
}

/** Those whose commit is not in the history of what is checked out. */
export async function newerOf<T extends At>(
  all: readonly T[],
  isInHistory: (commit: string) => Promise<boolean>,
): Promise<readonly T[]> {
  const commits = new Set(all.flatMap(({ commit }) => commit ?? []))
  const asked = await Promise.all([...commits].map(async (commit) => [commit, await isInHistory(commit)] as const))
  const newer = new Set(asked.flatMap(([commit, isKnown]) => (isKnown ? [] : [commit])))
  return all.filter(({ commit }) => commit !== null && newer.has(commit))
}

/** "n1, n2 are at 1234567, which …"; of at least one host. */
export function newerText(newer: readonly At[]): string {
  const commits = [...new Set(newer.map(({ commit }) => commit))]
  const texts = commits.map((commit) => {
    const hosts = newer.filter((each) => each.commit === commit).map(({ host }) => host)
    return `${few(hosts)} ${hosts.length === 1 ? 'is' : 'are'} at ${commit?.slice(0, 7)}`
  })
  return `${texts.join('; ')}, which is not in the history of what is checked out here`
}

/**
 * Throws a FailureError (exit 4) where the run would take hosts back to before a commit that this clone does not contain; a run that only looks is told
 * so instead. Of hosts that hold just what they should, nobody asks what it came from.
 */
export async function refuseNewer(
  facts: ReadonlyMap<string, Facts>,
  { target, apply, report, isInHistory }: Pick<DeployRequest, 'target' | 'apply' | 'report' | 'isInHistory'>,
  next = '"git pull", then deploy again; to go back on purpose: quorate deploy --apply --at HEAD',
): Promise<void> {
  if (isInHistory === undefined) return
  const all = [...facts.values()].map((fact) => ({ host: fact.host, commit: fact.deployed?.commit ?? null, fact }))
  const newer = await newerOf(all, isInHistory)
  const others = newer.filter(({ host, fact }) => !isHeld(fact, target.hosts[host]))
  if (others.length === 0) return
  const what = newerText(others)
  const where = others.map(({ host }) => host)
  if (apply) throw new FailureError({ code: 'hosts-ahead', what, where: few(where), now: nothingChanged, next }, 4)
  report({ kind: 'waiting', detail: `${what}: --apply would not begin (${next})` })
}

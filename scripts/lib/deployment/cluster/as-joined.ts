/** What the hosts will say once their cluster is formed: a node that joins gives up its own /etc/pve for that of the others. */
import type { Facts } from '../state/facts.ts'
import type { Formation } from './formation.ts'

/** To plan with, while nothing is formed yet. */
export function asJoined(facts: ReadonlyMap<string, Facts>, formation: Formation | null): ReadonlyMap<string, Facts> {
  if (formation === null) return facts
  const first = facts.get(formation.peer.host)
  if (first?.pve === null || first === undefined) return facts
  const cluster = first.pve.cluster ?? 'to be formed'
  const joins = new Set(formation.joins.map(({ host }) => host))
  const all = [...facts].map(([host, fact]): readonly [string, Facts] => {
    if (fact.pve === null) return [host, fact]
    if (joins.has(host)) return [host, { ...withTreeOf(first, fact), pve: { ...fact.pve, cluster } }]
    return [host, fact === first ? { ...fact, pve: { ...fact.pve, cluster } } : fact]
  })
  return new Map(all)
}

function withTreeOf(first: Facts, own: Facts): Facts {
  const tree = <T>(from: Readonly<Record<string, T>>, to: Readonly<Record<string, T>>) =>
    Object.fromEntries(
      Object.entries(to).map(([path, value]) => [path, isShared(path) ? (from[path] ?? value) : value]),
    )
  return {
    ...own,
    paths: tree(first.paths, own.paths),
    texts: tree(first.texts, own.texts),
    serials: tree(first.serials, own.serials),
    managed: own.managed.filter(({ store }) => store !== 'pmxcfs'),
  }
}

export function isShared(path: string): boolean {
  return path.startsWith('/etc/pve/')
}

/**
 * Union-find. Returns a function that maps each item to the first item in `all` to which `links` connect it, directly
 * or indirectly.
 */
export function findConnectedComponents<T>(all: readonly T[], links: Iterable<readonly T[]>): (item: T) => T {
  const indexes = new Map(all.map((item, index) => [item, index]))
  const parents = all.map((_, index) => index)
  const findRoot = (position: number): number => {
    let root = position
    while (parents[root] !== root) root = parents[root]!
    parents[position] = root
    return root
  }
  for (const link of links) {
    const known = link.flatMap((item) => indexes.get(item) ?? [])
    for (const other of known.slice(1)) {
      const [a, b] = [findRoot(known[0]!), findRoot(other)]
      parents[Math.max(a, b)] = Math.min(a, b)
    }
  }
  return (item) => {
    const position = indexes.get(item)
    return position === undefined ? item : all[findRoot(position)]!
  }
}

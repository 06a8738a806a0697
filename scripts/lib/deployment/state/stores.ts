/** Whose /etc/pve is one and the same: that of the members of one cluster. A node that is in none has its own. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { Facts } from './facts.ts'

/** Equal for hosts that share what is below /etc/pve. */
export function storeOf({ host, pve }: Facts): string {
  return pve === null ? 'shared' : (pve.cluster ?? `of ${host}`)
}

/** All that share it with the host, which is among them. */
export function sharing(facts: ReadonlyMap<string, Facts>, host: string): readonly Facts[] {
  const own = facts.get(host)
  return own === undefined ? [] : [...facts.values()].filter((other) => storeOf(other) === storeOf(own))
}

/** Of these files each once: what is below /etc/pve is one file for all nodes that share it. The first that names it counts. */
export function eachOnce<T extends { readonly host: string; readonly path: string }>(
  facts: ReadonlyMap<string, Facts>,
  files: readonly T[],
): readonly T[] {
  const seen = new Set<string>()
  return files.filter((file) => {
    const id = sharedId(facts, file)
    const isNew = !seen.has(id)
    seen.add(id)
    return isNew
  })
}

/** Equal for names of one and the same file. */
export function sharedId(
  facts: ReadonlyMap<string, Facts>,
  { host, path }: { readonly host: string; readonly path: string },
): string {
  const fact = facts.get(host)
  return fact !== undefined && path.startsWith('/etc/pve/') ? `${storeOf(fact)} ${path}` : `${host}:${path}`
}

export function storesOf(facts: ReadonlyMap<string, Facts>): PerHost<string> {
  return Object.fromEntries([...facts].map(([host, fact]) => [host, storeOf(fact)]))
}

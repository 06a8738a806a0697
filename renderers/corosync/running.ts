/** corosync.conf of running hosts (corosync.conf(5)). */
import { statementsIn, type Statement } from '../shared/formats/braces.ts'
import type { RunningHost, Spot } from '../renderer.ts'

export interface Setting {
  /** "totem.token", "nodelist.node.name", in small letters. */
  readonly key: string
  readonly value: string
  readonly at: Spot
}

export interface RunningCluster {
  readonly host: string
  /** All, in their order. */
  readonly settings: readonly Setting[]
  /** Those of each node. */
  readonly nodes: readonly (readonly Setting[])[]
  /** Those of each "interface". */
  readonly links: readonly (readonly Setting[])[]
}

/** On Proxmox VE the shared file, from which each host gets its own. */
const places = ['/etc/pve/corosync.conf', '/etc/corosync/corosync.conf']

export const paths = places

/** None for a host that has no corosync.conf. */
export function clustersOn(hosts: readonly RunningHost[]): readonly RunningCluster[] {
  return hosts.flatMap(({ name: host, files }) => {
    const path = places.find((place) => files[place] !== undefined)
    if (path === undefined) return []
    const top = statementsIn(files[path]?.text ?? '', /^\s*#/)
    const all = flat(top, '', { host, path })
    const below = (section: string, name: string) =>
      top
        .filter(({ text }) => text.toLowerCase() === section)
        .flatMap(({ body }) => body ?? [])
        .filter(({ text, body }) => text.toLowerCase() === name && body !== null)
        .map(({ body }) => flat(body ?? [], `${section}.${name}.`, { host, path }))
    return [{ host, settings: all, nodes: below('nodelist', 'node'), links: below('totem', 'interface') }]
  })
}

export function valueOf(settings: readonly Setting[], key: string): Setting | undefined {
  // corosync takes the last one.
  return settings.findLast((setting) => setting.key === key)
}

function flat(statements: readonly Statement[], above: string, place: Omit<Spot, 'line'>): readonly Setting[] {
  return statements.flatMap(({ text, line, body }) => {
    if (body !== null) return flat(body, `${above}${text.toLowerCase()}.`, place)
    const [, key = text, value = ''] = /^([^:]*?) ?: ?(.*)$/.exec(text) ?? []
    return [{ key: above + key.toLowerCase(), value, at: { ...place, line } }]
  })
}

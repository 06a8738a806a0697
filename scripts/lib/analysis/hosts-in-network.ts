/** Looks up the hosts that are attached to a network. */
import type { Host, Lab } from '../../../renderers/renderer.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'

const cache = new WeakMap<Lab['hosts'], ReadonlyMap<string, readonly Host[]>>()

/** Returns the hosts in lab order. They are indexed once and cached, because this is called for every network. */
export function hostsInNetwork({ hosts }: Lab, network: string): readonly Host[] {
  const byNetwork = cache.get(hosts) ?? indexByNetwork(hosts)
  cache.set(hosts, byNetwork)
  return byNetwork.get(network) ?? []
}

function indexByNetwork(hosts: Lab['hosts']): ReadonlyMap<string, readonly Host[]> {
  const attachments = Object.values(hosts).flatMap((host) =>
    Object.keys(host.addresses).map((name) => ({ name, host })),
  )
  const all = [...groupByKey(attachments, ({ name }) => name)]
  return new Map(all.map(([name, entries]) => [name, entries.map(({ host }) => host)]))
}

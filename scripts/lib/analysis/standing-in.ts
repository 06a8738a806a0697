/** Hosts by the networks that they stand in. */
import type { Host, Lab } from '../../../renderers/renderer.ts'
import { grouped } from '../rollout/grouped.ts'

const known = new WeakMap<Lab['hosts'], ReadonlyMap<string, readonly Host[]>>()

/** In the lab's order. Asked for every network: the hosts are looked through once. */
export function standingIn({ hosts }: Lab, network: string): readonly Host[] {
  const byNetwork = known.get(hosts) ?? attachmentsIn(hosts)
  known.set(hosts, byNetwork)
  return byNetwork.get(network) ?? []
}

function attachmentsIn(hosts: Lab['hosts']): ReadonlyMap<string, readonly Host[]> {
  const attachments = Object.values(hosts).flatMap((host) =>
    Object.keys(host.addresses).map((name) => ({ name, host })),
  )
  const all = [...grouped(attachments, ({ name }) => name)]
  return new Map(all.map(([name, there]) => [name, there.map(({ host }) => host)]))
}

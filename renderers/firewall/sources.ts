/** Who comes, in the lab's words → addresses. */
import { addressesIn, anybodyIn, anywhere, hostsOf, type Flow, type Host, type Lab } from '../renderer.ts'
import { isSubnet } from '../shared/network/subnet.ts'

/** What one word stands for: the addresses, and the network by which they come; null where there is nothing of that name. */
export type Source = Pick<Flow, 'from' | 'network'>

export function sourceOf(lab: Lab, word: string): Source | null {
  if (word === anywhere) return { from: null, network: null }
  if (Object.hasOwn(lab.networks, word)) return { from: anybodyIn(lab, word), network: word }
  const hosts = hostsOf(lab, [word])
  if (hosts.length > 0) return { from: allAddresses(lab, hosts), network: null }
  return isSubnet(word) ? { from: [word], network: null } : null
}

/** In whichever network. */
export function allAddresses(lab: Lab, hosts: readonly Host[]): readonly string[] {
  return Object.keys(lab.networks).flatMap((network) => addressesIn(lab, hosts, network))
}

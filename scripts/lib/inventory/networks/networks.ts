/** The attachments of all nodes → the networks that they stand in. */
import type { Disagreement, Lab, Network } from '../../../../renderers/renderer.ts'
import { meet, rangeOf, subnetOf } from '../../definition/address.ts'
import { agreed } from '../../../../renderers/renderer.ts'
import type { Attachment } from './attachment.ts'
import { withPrefix } from './with-prefix.ts'

/** Sorted by name. `hung`: bridges that guests hang on. */
export function networksOf(
  attachments: readonly Attachment[],
  hung: ReadonlySet<string>,
  disagreements: Disagreement[],
): Lab['networks'] {
  const names = [...new Set(attachments.map(({ network }) => network))].toSorted()
  const bridges = new Set<string | null>()
  const networks = names.map((name): Network => {
    const own = attachments.filter(({ network }) => network === name)
    const network = networkOf(name, own, hung, disagreements)
    const isTaken = network.bridge !== null && bridges.has(network.bridge)
    bridges.add(network.bridge)
    return isTaken ? { ...network, bridge: null } : network
  })
  return Object.fromEntries(networks.map((network) => [network.name, apart(network, networks, attachments)]))
}

function networkOf(
  name: string,
  attachments: readonly Attachment[],
  hung: ReadonlySet<string>,
  disagreements: Disagreement[],
): Network {
  const one = <K extends 'carrier' | 'interface' | 'mtu'>(key: K, what: string) =>
    agreed<Attachment[K]>(
      `${what} of the network "${name}"`,
      attachments.map((attachment) => ({ at: attachment.at, value: attachment[key] })),
      disagreements,
    )
  return {
    name,
    title: name,
    carrier: one('carrier', 'the carrier') ?? 'physical',
    subnets: subnetsOf(attachments),
    interface: one('interface', 'the interface') ?? null,
    bridge: bridgeOf(attachments, hung),
    mtu: one('mtu', 'the MTU') ?? null,
    router: [],
  }
}

/** Where some have another one, or none, that of the guests: each host says itself where it stands. */
function bridgeOf(attachments: readonly Attachment[], hung: ReadonlySet<string>): string | null {
  const bridges = [...new Set(attachments.map(({ bridge }) => bridge))]
  if (bridges.length === 1) return bridges[0] ?? null
  return bridges.find((bridge) => bridge !== null && hung.has(bridge)) ?? null
}

/** None where the hosts stand in subnets of their own, as rented servers do, or do not agree how large theirs is. */
function subnetsOf(attachments: readonly Attachment[]): readonly string[] {
  const each = attachments.map(({ addresses }) => [...new Set(addresses.flatMap(withPrefix).map(subnetOf))])
  const all = [...new Set(each.flat())].toSorted()
  if (all.some((subnet) => isAlone(subnet) || all.some((other) => other !== subnet && isSame(other, subnet)))) return []
  const [first = []] = each
  const isShared = each.every((own) => own.some((subnet) => first.includes(subnet)))
  return isShared ? all : []
}

/** An address by itself, and what stands for the whole internet. */
function isAlone(subnet: string): boolean {
  const bits = Number(subnet.split('/')[1])
  return bits < 8 || bits === (subnet.includes(':') ? 128 : 32)
}

function isSame(one: string, other: string): boolean {
  return meet(rangeOf(one), rangeOf(other))
}

/** Without subnets that another network's hosts stand in, too: then each address says its own. */
function apart(network: Network, all: readonly Network[], attachments: readonly Attachment[]): Network {
  const isTaken = (subnet: string) =>
    all.some((other) => other !== network && other.subnets.some((one) => isSame(one, subnet))) ||
    attachments.some(
      (attachment) =>
        attachment.network !== network.name &&
        attachment.addresses.flatMap(withPrefix).some((one) => isSame(subnetOf(one), subnet)),
    )
  return network.subnets.some(isTaken) ? { ...network, subnets: [] } : network
}

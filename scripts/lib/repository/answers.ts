/** What a person says about a new lab. */
import { overlaps, readAddress, subnetOf } from '../definition/address.ts'

export interface Answers {
  readonly name: string
  readonly domain: string
  /** Of the nodes; the schema knows which there are. */
  readonly platform: string
  /** Which of Proxmox's package repositories they use. Absent: their sources stay as they are. */
  readonly repository?: string
  /** The physical interface of every node, "eno1". */
  readonly port: string
  readonly nodes: readonly NewNode[]
  /** The subnet of a VPN between the nodes, in CIDR form; null: there is none. */
  readonly vpn: string | null
  /** The service that carries it. Absent: the first of the registry that can, which also carries the guests. */
  readonly carrier?: string
  /** The subnet of a network for guests, which the nodes carry between them and are the router of, in CIDR form; null: there is none. */
  readonly guests: string | null
  /** The address of a machine elsewhere that has a vote beside an even number of nodes; null: there is none. */
  readonly witness: string | null
  /** Public keys of age of those who may read the secrets. */
  readonly recipients: readonly string[]
}

export interface NewNode {
  readonly name: string
  /** With their prefixes, as written. */
  readonly addresses: readonly string[]
  /** The next hops of its default routes. */
  readonly gateways: readonly string[]
}

/** The first subnet 10.N.0.0/24 that none of the nodes stands in, and that is none of the others. */
export function freeSubnet(nodes: readonly NewNode[], others: readonly string[] = []): string {
  const taken = [...others, ...nodes.flatMap(({ addresses }) => addresses).flatMap(subnetIn)]
  const subnets = Array.from({ length: 256 }, (_, number) => `10.${number}.0.0/24`)
  return subnets.find((subnet) => !taken.some((other) => overlaps(subnet, other))) ?? subnets[0]!
}

function subnetIn(text: string): readonly string[] {
  const address = readAddress(text)
  return address === null || address.prefix === null ? [] : [subnetOf({ ip: address.ip, prefix: address.prefix })]
}

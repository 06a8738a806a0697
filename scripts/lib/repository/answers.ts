/** The user's answers to `quorate init`, which describe a new lab, and what follows from them. */
import { newestDebianRelease, type DebianRelease } from '../../../renderers/shared/model/lab.ts'
import { subnetsOverlap } from '../../../renderers/shared/network/subnet.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import { failed, type FailureError } from '../failure.ts'
import { isOnPrivateLan, listNodeSubnets } from '../inventory/networks/lan.ts'

export interface InitAnswers {
  readonly name: string
  readonly domain: string
  /** The nodes' platform. The schema lists the valid values. */
  readonly platform: string
  /** The Proxmox package repository that the nodes use. If absent, their APT sources are left unchanged. */
  readonly repository?: string
  /** The physical interface of every node, such as "eno1". */
  readonly port: string
  readonly nodes: readonly InitWizardNode[]
  readonly installed?: InstalledSettings
  /** "lan": nodes and guests share one subnet and its gateway. Absent for rented servers, whose guests need a VPN. */
  readonly shape?: 'lan'
  /** Set if the user calls the servers rented although they share a private subnet, as behind a provider's NAT. */
  readonly isBehindNat?: true
  /** The storage for guests on every node. If absent, guests use the default of the lab's schema. */
  readonly storage?: InitWizardStorage
  /** The subnet of a VPN between the nodes, in CIDR notation; null for no VPN. */
  readonly vpn: string | null
  /**
   * The service that provides the VPN between the nodes. Defaults to the first registered VPN service, which also
   * provides the guest network.
   */
  readonly carrier?: string
  /** The guests' subnet in CIDR notation: the LAN, or a network that the nodes carry and route. Null for none. */
  readonly guests: string | null
  /** The address of an external quorum device that adds a vote to an even number of nodes; null for none. */
  readonly witness: string | null
  /** The user for SSH logins to the quorum device. Defaults to the nodes' user. */
  readonly witnessUser?: string
  /** The public age keys of the people who may read the secrets. */
  readonly recipients: readonly string[]
}

export interface InitWizardNode {
  readonly name: string
  /** In CIDR notation, as entered. */
  readonly addresses: readonly string[]
  /** The node's default gateways. */
  readonly gateways: readonly string[]
  /** Set if the gateways were neither entered nor read from the server. */
  readonly isGatewayGuessed?: true
  /** This and the following keys are read from the server. */
  readonly port?: string
  readonly memory?: string
  readonly debian?: DebianRelease
  /** The first is for the guests' disks. */
  readonly storages?: readonly InitWizardStorage[]
}

/** What was read from the servers and applies to the whole lab. */
interface InstalledSettings {
  /** Null if the NIC itself has the addresses. */
  readonly bridge: string | null
  readonly mtu: number
  readonly sshUser: string
  readonly sshPort: number
  readonly usedVmids: readonly number[]
  readonly dnsServers: readonly string[]
}

/** A storage that already exists in Proxmox VE. */
export interface InitWizardStorage {
  readonly id: string
  /** For example "zfspool". */
  readonly type: string
  readonly content: readonly string[]
}

export function isProxmoxPlatform(platform: string): boolean {
  return platform !== 'debian'
}

/** Rented servers need one. Servers on a LAN do not, even if other options have given their lab VPNs. */
export function needsFirewall({ shape, nodes, isBehindNat }: InitAnswers): boolean {
  return shape !== 'lan' && (isBehindNat === true || !isOnPrivateLan(nodes))
}

/** The oldest release among the nodes, because a mixed cluster has only the features of its oldest Proxmox VE. */
export function chooseLabDebianRelease({ nodes }: Pick<InitAnswers, 'nodes'>): DebianRelease {
  return nodes.flatMap(({ debian }) => debian ?? []).toSorted((a, b) => a - b)[0] ?? newestDebianRelease
}

/** The first subnet 10.N.0.0/24 that overlaps neither the nodes' subnets nor `others`. */
export function findFreeSubnet(nodes: readonly InitWizardNode[], others: readonly string[] = []): string {
  const taken = [...others, ...listNodeSubnets(nodes)]
  const subnets = Array.from({ length: 256 }, (_, number) => `10.${number}.0.0/24`)
  return subnets.find((subnet) => !taken.some((other) => subnetsOverlap(subnet, other))) ?? subnets[0]!
}

/** `option` is the one that sets the value, and `next` says what to enter instead. */
export function invalidAnswer(what: string, option: string, next: string): FailureError {
  return failed('usage', `--${option}`, { what: sanitizeForDisplay(what), now: 'nothing was written', next, exit: 2 })
}

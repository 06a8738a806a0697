/** What `quorate init` knows about a server after it has logged in. Every string has been validated. */
import type { DebianRelease } from '../../../../renderers/shared/model/lab.ts'

export interface ServerFacts extends ServerNetworkFacts, ServerProxmoxFacts {
  /** The host name without a domain. It is a valid node name. */
  readonly name: string
  readonly platform: 'proxmox' | 'debian'
  /** It also determines the version of Proxmox VE. */
  readonly debian: DebianRelease
  /** Without loopback addresses, which guests and other nodes cannot use. */
  readonly dnsServers: readonly string[]
  /** The memory that the kernel can use, which is a little less than what is installed. */
  readonly memoryMiB: number
}

export interface ServerNetworkFacts {
  /** The physical interface, such as "eno1". */
  readonly nic: string
  /** The bridge that has the addresses, such as "vmbr0". Null if the NIC itself has them. */
  readonly bridge: string | null
  readonly mtu: number
  /** The static addresses in CIDR notation. IPv4 comes first, and within a family the address of the login. */
  readonly addresses: readonly string[]
  /** The default gateways: at most one per address family, IPv4 first. Empty if there is no default route. */
  readonly gateways: readonly ServerGateway[]
  /** Sentences for the user about settings that the server has and these facts leave out. */
  readonly warnings: readonly string[]
}

export interface ServerGateway {
  readonly address: string
  /** Whether the gateway is outside the prefixes of all addresses, as at Hetzner and OVH. */
  readonly onLink: boolean
}

/** On Debian, the lists are empty and the storages are null. */
export interface ServerProxmoxFacts {
  /** The storages that are enabled on this node. */
  readonly storages: readonly ServerStorage[]
  /** The best storage for container disks, such as "local-lvm". Null if none takes them. */
  readonly containerStorage: string | null
  /** The best storage for container templates, such as "local" or "local-btrfs". Null if none takes them. */
  readonly templateStorage: string | null
  /** In ascending order. */
  readonly usedVmids: readonly number[]
}

export interface ServerStorage {
  readonly id: string
  /** As in storage.cfg, such as "dir", "lvmthin", "zfspool" or "btrfs". */
  readonly type: string
  /** As in storage.cfg, such as "rootdir", "images", "vztmpl" and "backup". */
  readonly content: readonly string[]
}

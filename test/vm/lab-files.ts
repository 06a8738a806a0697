/** A working lab for the server, and changes to it that `quorate check` accepts although they lock everybody out. */
import { nics } from './harness/machine.ts'
import { gatewayAddress, serverAddress, serverName, type Server } from './server.ts'
import type { LabFiles } from './workstation.ts'

export interface Lockout {
  readonly files: LabFiles
  /** The server's file that causes the lockout. */
  readonly path: string
  /** Whether a step of the firewall comes first, which only the deployer rolls back. */
  readonly followsFirewall?: boolean
  /**
   * Prepares the network so that the lockout takes effect immediately. Returns a function that ends the preparation.
   */
  prepare?(server: Server): Promise<() => void>
}

const sysctl = `values:
  nodes:
    vm.swappiness: 10
`

const custom = `nftables:
  title: Rules that nftables.service loads
  hosts: [nodes]
  layer: access
  files: [/etc/nftables.conf]
  packages:
    nftables: /usr/sbin/nft
  onChange:
    - { unit: nftables.service, do: reload }
`

function nftablesConf(rule: string): LabFiles {
  const text = `flush ruleset
table inet filter {
  chain input {
    type filter hook input priority filter; policy accept;
    ${rule}
  }
}
`
  return { 'files/nodes/etc/nftables.conf': text }
}

export const workingLab: LabFiles = {
  'services/interfaces.yaml': 'hosts: [nodes]\n',
  'services/firewall.yaml': 'hosts: [nodes]\n',
  'services/sysctl.yaml': sysctl,
  'services/custom.yaml': custom,
  ...nftablesConf('tcp dport 23 drop'),
}

/** The firewall's rules name the port too. */
export const wrongPort: Lockout = {
  path: '/etc/network/interfaces',
  followsFirewall: true,
  files: {
    [`nodes/${serverName}.yaml`]: `id: 1
addresses:
  public:
    port: ${nics.unplugged}
    address: ${serverAddress}/24
    gateway: ${gatewayAddress}
`,
  },
}

/**
 * Makes the server ignore all ARP requests. No older file sets this variable, so restoring the files does not reset it.
 */
export const badSysctl: Lockout = {
  path: '/etc/sysctl.d/',
  files: { 'services/sysctl.yaml': `${sysctl}    net.ipv4.conf.all.arp_ignore: 8\n` },
  prepare: async (server) => {
    // Otherwise the server's own ARP requests would refill the gateway's cache now and then.
    const { mac } = server.network
    await server.console(`ip neighbour replace ${gatewayAddress} lladdr ${mac} dev ${nics.connected} nud permanent`)
    return server.network.keepFlushingNeighbours()
  },
}

/** Allows SSH only from a subnet that the workstation is not in. Established connections are cut too. */
export const badFirewall: Lockout = {
  path: '/etc/nftables.conf',
  files: nftablesConf('ip saddr != 198.51.100.0/24 tcp dport 22 drop'),
}

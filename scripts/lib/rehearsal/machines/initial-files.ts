/** The files that a rented or newly installed machine has before quorate first deploys to it. Pure. */
import type { SshKeyPair } from '../../simulator/ssh-server.ts'
import type { TwinNodeNic, TwinGuest, TwinGuestNic, TwinNode } from './topology.ts'

export interface MachineFile {
  readonly path: string
  readonly mode: number
  readonly content: string | Buffer
}

export interface FreshInstall {
  readonly hostKey: SshKeyPair
  /** The only account that may log in, which has full privileges, and its public key. */
  readonly login: { readonly user: string; readonly key: string }
  /** Whether the machine uses /etc/network/interfaces. If not, systemd-networkd sets the addresses. */
  readonly ifupdown: boolean
  /** Whether chrony is installed. */
  readonly chrony: boolean
  /** The corosync key that an administrator would copy to every cluster member. Null if there is no cluster. */
  readonly authkey: Buffer | null
}

export function machineFile(path: string, content: string | Buffer, mode = 0o644): MachineFile {
  return { path, mode, content }
}

/** The node has only its physical ports, with no VPN and no bridge for guests. */
export function freshlyInstalledNodeFiles({ name, nics }: TwinNode, options: FreshInstall): readonly MachineFile[] {
  const network = options.ifupdown
    ? [machineFile('/etc/network/interfaces', renderInterfaces(nics))]
    : [...nics.map(networkdFile), enableNetworkd]
  return [...commonFiles(name, nics, options), noBridgeNetfilter, ordinaryCorosyncPriority, ...network]
}

/** The guest has the addresses and default route that its node would set up. */
export function freshlyInstalledGuestFiles({ name, ports }: TwinGuest, options: FreshInstall): readonly MachineFile[] {
  return [...commonFiles(name, ports, options), ...ports.map(networkdFile), enableNetworkd]
}

/** Debian does not load br_netfilter, and Proxmox VE turns it off. The kernel that the machines share may have it. */
const noBridgeNetfilter = machineFile(
  '/usr/lib/sysctl.d/10-twin.conf',
  '-net.bridge.bridge-nf-call-iptables = 0\n-net.bridge.bridge-nf-call-ip6tables = 0\n',
)

/**
 * corosync polls without pause while it forms a membership. At its usual real-time priority, the nodes together would
 * take all CPUs that they share, and starve the VPN that their membership is waiting for.
 */
const ordinaryCorosyncPriority = machineFile(
  '/usr/lib/systemd/system/corosync.service.d/twin.conf',
  '[Service]\nCapabilityBoundingSet=~CAP_SYS_NICE\n',
)

/** Equivalent to enabling systemd-networkd. */
const enableNetworkd = machineFile(
  '/etc/systemd/system/multi-user.target.d/networkd.conf',
  '[Unit]\nWants=systemd-networkd.service\n',
)

type Nic = Omit<TwinGuestNic, 'peer' | 'bridge'>

function commonFiles(name: string, nics: readonly Nic[], options: FreshInstall): readonly MachineFile[] {
  const { hostKey, login, chrony, authkey } = options
  const files = [
    machineFile('/etc/hostname', `${name}\n`),
    machineFile('/etc/hosts', `127.0.0.1 localhost\n${nics[0]?.addresses[0]?.ip ?? '127.0.1.1'} ${name}\n`),
    machineFile('/etc/ssh/ssh_host_ed25519_key', hostKey.privateKey, 0o600),
    machineFile('/etc/ssh/ssh_host_ed25519_key.pub', `${hostKey.publicKey}\n`),
    ...loginFiles(login),
    // Limit the journal, because it is kept in memory and the machine only lives for minutes.
    machineFile('/etc/systemd/journald.conf.d/twin.conf', '[Journal]\nStorage=volatile\nRuntimeMaxUse=16M\n'),
    machineFile('/usr/local/lib/quorate-twin/variables.sh', privateSysctlScript),
    machineFile('/etc/systemd/system/twin-variables.service', privateSysctlUnit),
    machineFile('/etc/systemd/system/sysinit.target.d/twin.conf', '[Unit]\nWants=twin-variables.service\n'),
    ...maskedGenerators.map((kind) => machineFile(`/etc/systemd/system-generators/systemd-${kind}-generator`, '')),
  ]
  if (chrony) {
    // All machines share the kernel's clock, so chronyd queries the time but does not set it (-x).
    files.push(machineFile('/etc/default/chrony', 'DAEMON_OPTS="-F 1 -x"\n'))
    files.push(machineFile('/etc/systemd/system/chrony.service.d/twin.conf', '[Unit]\nConditionCapability=\n'))
  }
  if (authkey !== null) files.push(machineFile('/etc/corosync/authkey', authkey, 0o400))
  return files
}

/** A user other than root is created with the sudo rule that quorate requires. */
function loginFiles({ user, key }: FreshInstall['login']): readonly MachineFile[] {
  if (user === 'root') return [machineFile('/root/.ssh/authorized_keys', `${key}\n`, 0o600)]
  const home = `/home/${user}`
  return [
    // The file must be world-readable, because root owns it here and sshd reads it as the user.
    machineFile(`${home}/.ssh/authorized_keys`, `${key}\n`),
    machineFile('/etc/sysusers.d/administrator.conf', `u ${user} - "" ${home} /bin/sh\n`),
    machineFile('/etc/sudoers.d/quorate', `${user} ALL=(root) NOPASSWD: /bin/sh -s\n`, 0o440),
  ]
}

/**
 * Non-network sysctls belong to the shared kernel, and systemd-nspawn makes them read-only, so each machine mounts
 * private copies over them. /proc/sys/kernel/random stays as it is, including the boot ID that systemd-nspawn mounts
 * there.
 */
const privateSysctlScript = `mkdir -p /run/twin/kernel/random
mount --rbind /proc/sys/kernel/random /run/twin/kernel/random
for place in fs kernel vm; do
  cd "/proc/sys/$place"
  mkdir -p "/run/twin/$place"
  find . -path ./random -prune -o -type f -perm -u+r -exec cp --parents --no-preserve=mode -t "/run/twin/$place" {} + 2>/dev/null
  mount --rbind "/run/twin/$place" "/proc/sys/$place"
done
`

const privateSysctlUnit = `[Unit]
DefaultDependencies=no
Before=systemd-sysctl.service sysinit.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /usr/local/lib/quorate-twin/variables.sh
`

/**
 * These generators do nothing in a container, but systemd runs them on every reload. An empty file masks a generator
 * (systemd.generator(7)).
 */
const maskedGenerators = ['debug', 'getty', 'gpt-auto', 'hibernate-resume', 'run', 'system-update', 'tpm2']

/** Renders /etc/network/interfaces as the Proxmox VE or Debian installer writes it. */
function renderInterfaces(nics: readonly TwinNodeNic[]): string {
  const stanzas = nics.map(({ port, bridge, addresses, gateways }) => {
    const name = bridge ?? port
    const lines = bridge === null ? [] : [`iface ${port} inet manual`, '']
    lines.push(`auto ${name}`)
    for (const family of [4, 6]) {
      const familyAddresses = addresses.filter((address) => address.family === family)
      if (familyAddresses.length === 0) continue
      lines.push(`iface ${name} ${family === 6 ? 'inet6' : 'inet'} static`)
      for (const { ip, prefix } of familyAddresses) lines.push(`\taddress ${ip}/${prefix}`)
      for (const ip of gateways) if (ip.includes(':') === (family === 6)) lines.push(`\tgateway ${ip}`)
      if (bridge !== null && family === 4) lines.push(`\tbridge-ports ${port}`, '\tbridge-stp off', '\tbridge-fd 0')
    }
    return `${lines.join('\n')}\n`
  })
  return `auto lo\niface lo inet loopback\n\n${stanzas.join('\n')}`
}

function networkdFile({ port, addresses, gateways, mtu, routedFrom }: Nic): MachineFile {
  const lines = ['[Match]', `Name=${port}`]
  if (mtu !== null) lines.push('[Link]', `MTUBytes=${mtu}`)
  lines.push('[Network]')
  for (const { ip, prefix } of addresses) lines.push(`Address=${ip}/${prefix}`)
  for (const ip of gateways) lines.push(`Gateway=${ip}`)
  // A short-lived machine needs no routes from router advertisements.
  lines.push('IPv6AcceptRA=no')
  if (routedFrom !== undefined && addresses.length > 0) lines.push('[Route]', `Destination=${routedFrom}`, 'Scope=link')
  return machineFile(`/etc/systemd/network/10-${port}.network`, `${lines.join('\n')}\n`)
}

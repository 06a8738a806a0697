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

/** The node has only its physical ports, with no VPN and no bridge for guests. */
export function freshlyInstalledNodeFiles({ name, nics }: TwinNode, options: FreshInstall): readonly MachineFile[] {
  const address = nics[0]?.addresses[0]?.ip ?? '127.0.1.1'
  const network = options.ifupdown
    ? [{ path: '/etc/network/interfaces', mode: 0o644, content: renderInterfaces(nics) }]
    : nics.map((nic) => networkdFile(nic.port, nic))
  return [
    ...commonFiles(name, address, options),
    noBridgeNetfilter,
    ...network,
    ...(options.ifupdown ? [] : [enableNetworkd]),
  ]
}

/** The guest has the addresses and default route that its node would set up. */
export function freshlyInstalledGuestFiles({ name, ports }: TwinGuest, options: FreshInstall): readonly MachineFile[] {
  const address = ports[0]?.addresses[0]?.ip ?? '127.0.1.1'
  return [...commonFiles(name, address, options), ...ports.map((port) => networkdFile(port.port, port)), enableNetworkd]
}

/** Debian does not load br_netfilter, and Proxmox VE turns it off. The kernel that the machines share may have it. */
const noBridgeNetfilter: MachineFile = {
  path: '/usr/lib/sysctl.d/10-twin.conf',
  mode: 0o644,
  content: '-net.bridge.bridge-nf-call-iptables = 0\n-net.bridge.bridge-nf-call-ip6tables = 0\n',
}

/** Equivalent to enabling systemd-networkd. */
const enableNetworkd: MachineFile = {
  path: '/etc/systemd/system/multi-user.target.d/networkd.conf',
  mode: 0o644,
  content: '[Unit]\nWants=systemd-networkd.service\n',
}

function commonFiles(
  name: string,
  address: string,
  { hostKey, login, chrony, authkey }: FreshInstall,
): readonly MachineFile[] {
  const cluster = authkey === null ? [] : [{ path: '/etc/corosync/authkey', mode: 0o400, content: authkey }]
  return [
    { path: '/etc/hostname', mode: 0o644, content: `${name}\n` },
    { path: '/etc/hosts', mode: 0o644, content: `127.0.0.1 localhost\n${address} ${name}\n` },
    { path: '/etc/ssh/ssh_host_ed25519_key', mode: 0o600, content: hostKey.privateKey },
    { path: '/etc/ssh/ssh_host_ed25519_key.pub', mode: 0o644, content: `${hostKey.publicKey}\n` },
    ...(login.user === 'root' ? [authorizedKeysFile('/root', 0o600, login.key)] : sudoUserFiles(login)),
    // Limit the journal, because it is kept in memory and the machine only lives for minutes.
    {
      path: '/etc/systemd/journald.conf.d/twin.conf',
      mode: 0o644,
      content: '[Journal]\nStorage=volatile\nRuntimeMaxUse=16M\n',
    },
    ...privateSysctlFiles,
    ...maskedGenerators,
    ...(chrony ? chronyMonitorOnlyFiles : []),
    ...cluster,
  ]
}

function authorizedKeysFile(home: string, mode: number, key: string): MachineFile {
  return { path: `${home}/.ssh/authorized_keys`, mode, content: `${key}\n` }
}

/** Creates a non-root user with the sudo rule that quorate requires. */
function sudoUserFiles({ user, key }: FreshInstall['login']): readonly MachineFile[] {
  const home = `/home/${user}`
  return [
    // The file must be world-readable, because root owns it here and sshd reads it as the user.
    authorizedKeysFile(home, 0o644, key),
    { path: '/etc/sysusers.d/administrator.conf', mode: 0o644, content: `u ${user} - "" ${home} /bin/sh\n` },
    { path: '/etc/sudoers.d/quorate', mode: 0o440, content: `${user} ALL=(root) NOPASSWD: /bin/sh -s\n` },
  ]
}

/**
 * Non-network sysctls belong to the shared kernel, and systemd-nspawn makes them read-only, so each machine mounts
 * private copies over them. /proc/sys/kernel/random stays as it is, including the boot ID that systemd-nspawn mounts
 * there.
 */
const privateSysctlFiles: readonly MachineFile[] = [
  {
    path: '/usr/local/lib/quorate-twin/variables.sh',
    mode: 0o644,
    content: `mkdir -p /run/twin/kernel/random
mount --rbind /proc/sys/kernel/random /run/twin/kernel/random
for place in fs kernel vm; do
  cd "/proc/sys/$place"
  mkdir -p "/run/twin/$place"
  find . -path ./random -prune -o -type f -perm -u+r -exec cp --parents --no-preserve=mode -t "/run/twin/$place" {} + 2>/dev/null
  mount --rbind "/run/twin/$place" "/proc/sys/$place"
done
`,
  },
  {
    path: '/etc/systemd/system/twin-variables.service',
    mode: 0o644,
    content: `[Unit]
DefaultDependencies=no
Before=systemd-sysctl.service sysinit.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /usr/local/lib/quorate-twin/variables.sh
`,
  },
  {
    path: '/etc/systemd/system/sysinit.target.d/twin.conf',
    mode: 0o644,
    content: '[Unit]\nWants=twin-variables.service\n',
  },
]

/**
 * These generators do nothing in a container, but systemd runs them on every reload. An empty file masks a generator
 * (systemd.generator(7)).
 */
const maskedGenerators: readonly MachineFile[] = 'debug getty gpt-auto hibernate-resume run system-update tpm2'
  .split(' ')
  .map((name) => ({ path: `/etc/systemd/system-generators/systemd-${name}-generator`, mode: 0o644, content: '' }))

/** All machines share the kernel's clock, so chronyd queries the time but does not set it (-x). */
const chronyMonitorOnlyFiles: readonly MachineFile[] = [
  { path: '/etc/default/chrony', mode: 0o644, content: 'DAEMON_OPTS="-F 1 -x"\n' },
  {
    path: '/etc/systemd/system/chrony.service.d/twin.conf',
    mode: 0o644,
    content: '[Unit]\nConditionCapability=\n',
  },
]

/** Renders /etc/network/interfaces as the Proxmox VE or Debian installer writes it. */
function renderInterfaces(nics: readonly TwinNodeNic[]): string {
  const stanzas = nics.map(({ port, bridge, addresses, gateways }) => {
    const name = bridge ?? port
    const families = (['inet', 'inet6'] as const).flatMap((family) => {
      const familyAddresses = addresses.filter((address) => (address.family === 6) === (family === 'inet6'))
      const familyGateways = gateways.filter((gateway) => gateway.includes(':') === (family === 'inet6'))
      if (familyAddresses.length === 0) return []
      return [
        `iface ${name} ${family} static`,
        ...familyAddresses.map(({ ip, prefix }) => `\taddress ${ip}/${prefix}`),
        ...familyGateways.map((ip) => `\tgateway ${ip}`),
        ...(bridge === null || family === 'inet6'
          ? []
          : [`\tbridge-ports ${port}`, '\tbridge-stp off', '\tbridge-fd 0']),
      ]
    })
    const manual = bridge === null ? [] : [`iface ${port} inet manual`, '']
    return [...manual, `auto ${name}`, ...families, ''].join('\n')
  })
  return `auto lo\niface lo inet loopback\n\n${stanzas.join('\n')}`
}

function networkdFile(
  port: string,
  { addresses, gateways, mtu, routedFrom }: Pick<TwinGuestNic, 'addresses' | 'gateways' | 'mtu' | 'routedFrom'>,
): MachineFile {
  const lines = [
    ...addresses.map(({ ip, prefix }) => `Address=${ip}/${prefix}`),
    ...gateways.map((ip) => `Gateway=${ip}`),
    // A short-lived machine needs no routes from router advertisements.
    'IPv6AcceptRA=no',
    ...(routedFrom === undefined || addresses.length === 0
      ? []
      : ['[Route]', `Destination=${routedFrom}`, 'Scope=link']),
  ]
  const link = mtu === null ? '' : `[Link]\nMTUBytes=${mtu}\n`
  return {
    path: `/etc/systemd/network/10-${port}.network`,
    mode: 0o644,
    content: `[Match]\nName=${port}\n${link}[Network]\n${lines.join('\n')}\n`,
  }
}

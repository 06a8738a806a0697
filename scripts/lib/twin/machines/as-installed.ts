/** What a rented or freshly made machine holds before quorate ever came to it: as its installer and its owner leave it. Pure. */
import type { KeyPair } from '../embedded/server.ts'
import type { Cable, GuestWires, NodeWires } from './wiring.ts'

export interface BareFile {
  readonly path: string
  readonly mode: number
  readonly content: string | Buffer
}

export interface BareOptions {
  readonly hostKey: KeyPair
  /** The only one who may log in: the user, who may do everything, and the public key. */
  readonly login: { readonly user: string; readonly key: string }
  /** Whether /etc/network/interfaces is read here; if not, systemd-networkd sets the addresses. */
  readonly ifupdown: boolean
  /** Whether chrony is there. */
  readonly chrony: boolean
  /** The key that an administrator gives to every member of the cluster; null where there is no cluster. */
  readonly authkey: Buffer | null
}

/** A node with its physical ports and nothing else: no VPN and no bridge for guests. */
export function bareNode({ name, cables }: NodeWires, options: BareOptions): readonly BareFile[] {
  const address = cables[0]?.addresses[0]?.ip ?? '127.0.1.1'
  const network = options.ifupdown
    ? [{ path: '/etc/network/interfaces', mode: 0o644, content: interfaces(cables) }]
    : cables.map((cable) => networkd(cable.port, cable))
  return [...common(name, address, options), ...network, ...(options.ifupdown ? [] : [networkdWanted])]
}

/** A guest as its node sets it up: addresses and default route. */
export function bareGuest({ name, ports }: GuestWires, options: BareOptions): readonly BareFile[] {
  const address = ports[0]?.addresses[0]?.ip ?? '127.0.1.1'
  return [...common(name, address, options), ...ports.map((port) => networkd(port.port, port)), networkdWanted]
}

/** What enabling the unit comes to. */
const networkdWanted: BareFile = {
  path: '/etc/systemd/system/multi-user.target.d/networkd.conf',
  mode: 0o644,
  content: '[Unit]\nWants=systemd-networkd.service\n',
}

function common(name: string, address: string, { hostKey, login, chrony, authkey }: BareOptions): readonly BareFile[] {
  const cluster = authkey === null ? [] : [{ path: '/etc/corosync/authkey', mode: 0o400, content: authkey }]
  return [
    { path: '/etc/hostname', mode: 0o644, content: `${name}\n` },
    { path: '/etc/hosts', mode: 0o644, content: `127.0.0.1 localhost\n${address} ${name}\n` },
    { path: '/etc/ssh/ssh_host_ed25519_key', mode: 0o600, content: hostKey.privateKey },
    { path: '/etc/ssh/ssh_host_ed25519_key.pub', mode: 0o644, content: `${hostKey.publicKey}\n` },
    ...(login.user === 'root' ? [keysIn('/root', 0o600, login.key)] : administrator(login)),
    // Two thousand lines of a daemon's debugging are no use in a machine that lives for minutes, and memory is what they are kept in.
    {
      path: '/etc/systemd/journald.conf.d/twin.conf',
      mode: 0o644,
      content: '[Journal]\nStorage=volatile\nRuntimeMaxUse=16M\n',
    },
    ...ownVariables,
    ...idleGenerators,
    ...(chrony ? onlyWatching : []),
    ...cluster,
  ]
}

function keysIn(home: string, mode: number, key: string): BareFile {
  return { path: `${home}/.ssh/authorized_keys`, mode, content: `${key}\n` }
}

/** Somebody who is not root, with the rule for sudo that quorate asks for. */
function administrator({ user, key }: BareOptions['login']): readonly BareFile[] {
  const home = `/home/${user}`
  return [
    // sshd reads them as the user, and here they belong to root.
    keysIn(home, 0o644, key),
    { path: '/etc/sysusers.d/administrator.conf', mode: 0o644, content: `u ${user} - "" ${home} /bin/sh\n` },
    { path: '/etc/sudoers.d/quorate', mode: 0o440, content: `${user} ALL=(root) NOPASSWD: /bin/sh -s\n` },
  ]
}

/**
 * Kernel variables but for the network's are those of the kernel that all machines share, and systemd-nspawn lets nobody set them: each gets files
 * of its own in their place. /proc/sys/kernel/random stays what it is, for a boot is told from another by it.
 */
const ownVariables: readonly BareFile[] = [
  {
    path: '/usr/local/lib/quorate-twin/variables.sh',
    mode: 0o644,
    content: `mkdir -p /run/twin/kernel/random
mount --bind /proc/sys/kernel/random /run/twin/kernel/random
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

/** They find nothing to do in a container, and systemd starts them whenever it reads its units. An empty file hides one (systemd.generator(7)). */
const idleGenerators: readonly BareFile[] = 'debug getty gpt-auto hibernate-resume run system-update tpm2'
  .split(' ')
  .map((name) => ({ path: `/etc/systemd/system-generators/systemd-${name}-generator`, mode: 0o644, content: '' }))

/** A machine's clock is that of the kernel it shares with everybody: chronyd asks for the time there, and sets nothing (-x). */
const onlyWatching: readonly BareFile[] = [
  { path: '/etc/default/chrony', mode: 0o644, content: 'DAEMON_OPTS="-F 1 -x"\n' },
  {
    path: '/etc/systemd/system/chrony.service.d/twin.conf',
    mode: 0o644,
    content: '[Unit]\nConditionCapability=\n',
  },
]

/** As the installer of Proxmox VE, or of Debian, writes it. */
function interfaces(cables: readonly Cable[]): string {
  const stanzas = cables.map(({ port, bridge, addresses, gateways }) => {
    const name = bridge ?? port
    const families = (['inet', 'inet6'] as const).flatMap((family) => {
      const own = addresses.filter((address) => (address.family === 6) === (family === 'inet6'))
      const next = gateways.filter((gateway) => gateway.includes(':') === (family === 'inet6'))
      if (own.length === 0) return []
      return [
        `iface ${name} ${family} static`,
        ...own.map(({ ip, prefix }) => `\taddress ${ip}/${prefix}`),
        ...next.map((ip) => `\tgateway ${ip}`),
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

function networkd(port: string, { addresses, gateways, mtu }: Pick<Cable, 'addresses' | 'gateways' | 'mtu'>): BareFile {
  const lines = [
    ...addresses.map(({ ip, prefix }) => `Address=${ip}/${prefix}`),
    ...gateways.map((ip) => `Gateway=${ip}`),
    // A machine that lives for minutes needs no stranger's routes.
    'IPv6AcceptRA=no',
  ]
  const link = mtu === null ? '' : `[Link]\nMTUBytes=${mtu}\n`
  return {
    path: `/etc/systemd/network/10-${port}.network`,
    mode: 0o644,
    content: `[Match]\nName=${port}\n${link}[Network]\n${lines.join('\n')}\n`,
  }
}

/** A local host whose ip, nft, iptables, sysctl and wg are the real programs, in a network namespace of its own. systemd stays a test double. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { daemonSkipReason } from '../renderers/daemons/namespace.ts'
import { createLocalHost, type LocalHost } from './local-host.ts'
import { systemPath } from '../tools/system-path.ts'

export interface KernelHost extends LocalHost {
  /** Runs shell lines in the namespace, as another program on the host would, and returns their output. */
  run(lines: string): string
}

export const kernelHostSkipReason = daemonSkipReason(
  'ip',
  'nft',
  'iptables-nft-save',
  'sysctl',
  'wg',
  'wireguard-go',
  'nsenter',
)

const path = `PATH=${systemPath}`
const programs = [
  'ip',
  'nft',
  'wg',
  ...['ip', 'ip6'].flatMap((ip) => [`${ip}tables-nft-save`, `${ip}tables-nft-restore`]),
]

/** Creates the NIC eno1 with a default route, and the WireGuard interface wg0. */
const setup = `set -e
mount -t tmpfs none /run
ip link set lo up
ip link add eno1 type veth peer name cable
ip link set cable up
ip link set eno1 up
ip address add 192.0.2.11/24 dev eno1
ip address add 2001:db8::11/64 dev eno1 nodad
ip route add default via 192.0.2.1 dev eno1 proto kernel onlink
ip -6 route add default via 2001:db8::1 dev eno1
wireguard-go wg0 >/dev/null 2>&1
echo ready
exec cat`

export async function startKernelHost(): Promise<KernelHost> {
  // All processes in the namespaces end with the first one, which exits when its stdin closes.
  const holder = spawn('unshare', ['-rnmp', '--fork', '--kill-child', 'env', path, 'sh', '-c', setup], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const [first] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'close')])
  if (String(first) !== 'ready\n') throw new Error('the namespace could not be set up')
  const enter = ['nsenter', '-t', String(holder.pid), '-U', '-n', '-m', '--preserve-credentials', 'env', path]
  const host = await createLocalHost()
  for (const program of programs) host.replace(program, `exec ${enter.join(' ')} ${program} "$@"`)
  // Lists only net.* variables, because all others belong to the machine that runs the test.
  host.replace('sysctl', `[ "$1" != -a ] || set -- -a --pattern '^net[.]'\nexec ${enter.join(' ')} sysctl "$@"`)
  return {
    ...host,
    run: (lines) =>
      execFileSync('/usr/bin/env', [...enter, 'sh', '-ec', lines], {
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'pipe'],
      }),
    close() {
      holder.stdin.end()
      host.close()
    },
  }
}

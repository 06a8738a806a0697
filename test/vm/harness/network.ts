/** A network namespace with one TAP device and no route out. The VM and everything that talks to it run in there. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { execute } from './execute.ts'

export interface Network {
  readonly tap: string
  /** The MAC address of the TAP device. */
  readonly mac: string
  /** The command line that runs `argv` in the namespace. The program is killed if this process dies. */
  inside(argv: readonly string[]): [string, ...string[]]
  /** Flushes the neighbour cache several times a second, until the returned function is called. */
  keepFlushingNeighbours(): () => void
  close(): void
}

const tap = 'tap0'
const mac = '02:00:00:00:00:01'

/**
 * `address` is the TAP device's address with its prefix length. The namespace has no name, so it ends with its last
 * process.
 */
export async function createNetwork(address: string): Promise<Network> {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo ready; exec ip -force -batch -'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  // Until it prints "ready", the process may still be in this machine's own namespace.
  await Promise.race([once(holder.stdout, 'data'), once(holder, 'close')])
  if (holder.exitCode !== null) throw new Error('cannot create a network namespace: run the test as root')
  const network: Network = {
    tap,
    mac,
    inside: (argv) => ['setpriv', '--pdeathsig=KILL', 'nsenter', `--net=/proc/${holder.pid}/ns/net`, ...argv],
    keepFlushingNeighbours: () => {
      const timer = setInterval(() => holder.stdin.write(`neighbour flush dev ${tap}\n`), 200)
      return () => clearInterval(timer)
    },
    close: () => void holder.stdin.end(),
  }
  const commands = [
    `tuntap add ${tap} mode tap`,
    `address add ${address} dev ${tap}`,
    `link set ${tap} address ${mac} up`,
  ]
  await execute(network.inside(['ip', '-batch', '-']), ['link set lo up', ...commands, ''].join('\n'))
  return network
}

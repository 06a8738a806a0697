/** The servers outside the lab of guest-services.ts: an ACME authority and a DNS server. */
import { spawn } from 'node:child_process'
import { startPebble, type Pebble } from '../rehearsal/machines/acme/pebble.ts'

export const guestAddress = '192.0.2.21'
export const virtualAddress = '192.0.2.80'
/** The DNS server gives this address to every name in the domain. */
export const outsideName = { domain: 'example.org', address: '203.0.113.7' }

export interface OutsideServers {
  readonly address: string
  readonly pebble: Pebble
  stop(): void
}

/** `enter` is the command that enters the test's network namespace, which has `address`. */
export async function startOutsideServers(
  folder: string,
  address: string,
  enter: readonly string[],
): Promise<OutsideServers> {
  const pebble = await startPebble({ folder, address, enter, resolvesTo: virtualAddress })

  const isolated = ['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--bind-interfaces']
  const names = ['--local=/#/', `--address=/${outsideName.domain}/${outsideName.address}`]
  const argv = [...enter, 'dnsmasq', ...isolated, `--listen-address=${address}`, ...names]
  const dns = spawn('env', argv, { stdio: 'ignore' })

  const stop = () => {
    pebble.stop()
    dns.kill()
  }
  return { address, pebble, stop }
}

/**
 * The benchmark environment: real OpenSSH servers on loopback, latency proxies in front of them, and a lab in its own
 * Git repository.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { sumBy } from '../../../renderers/shared/collections.ts'
import type { BenchEndpoint, BenchmarkSshKeyFiles } from './ssh-baseline.ts'
import { generateSingleServiceBenchmarkLab } from './synthetic-labs.ts'
import { startBenchmarkSshServers } from './openssh-servers.ts'
import { startLatencyProxy } from './latency-proxy.ts'
import { createBenchRepository } from './lab-repository.ts'
import { createInstalledLauncher } from './installed-launcher.ts'

export interface BenchEnvironment {
  /** Path of the lab folder. */
  readonly lab: string
  readonly folder: string
  /** Path of the script that the `quorate` command runs. */
  readonly launcher: string
  readonly keys: BenchmarkSshKeyFiles
  /** The hosts' SSH endpoints, either direct or through the latency proxies. */
  endpoints(route: LatencyMode): readonly BenchEndpoint[]
  /** The input for `bench-part`. */
  sshAccess(route: LatencyMode): BenchmarkSshPortsAndKeys
  /** Writes the given version of the benchmark lab and commits it. */
  commitEdition(edition: 0 | 1): Promise<void>
  /** Total round trips through the proxies so far, for all hosts. */
  roundTrips(): number
  close(): Promise<void>
}

export type LatencyMode = 'straight' | 'delayed'

/** The loopback port for each address in the lab, and the keys needed to connect. */
export interface BenchmarkSshPortsAndKeys {
  readonly ports: Readonly<Record<string, number>>
  readonly knownHosts: string
  readonly identity: string
}

/** Starts the given number of hosts. `delayMs` is added to every message that goes through the latency proxies. */
export async function startBenchEnvironment(hosts: number, delayMs: number): Promise<BenchEnvironment> {
  const addresses = Object.fromEntries(
    Array.from({ length: hosts }, (_, index) => [`h${index + 1}`, `192.0.2.${index + 1}`] as const),
  )
  const servers = await startBenchmarkSshServers(addresses, ['etc/agent'])
  const folder = mkdtempSync(join(tmpdir(), 'quorate-bench-'))
  const proxies = await Promise.all(
    Object.values(addresses).map((address) => startLatencyProxy(servers.port(address), delayMs)),
  )
  const routePorts = (route: LatencyMode): readonly number[] => {
    if (route === 'straight') return Object.values(addresses).map((address) => servers.port(address))
    return proxies.map(({ port }) => port)
  }
  const cleanUp = () => rmSync(folder, { recursive: true, force: true })
  process.once('exit', cleanUp)
  const knownHosts = join(folder, 'known_hosts')
  writeFileSync(knownHosts, knownHostsByName(servers.knownHosts, addresses))
  const { lab, commit } = await createBenchRepository(join(folder, 'repository'))
  return {
    lab,
    folder,
    launcher: createInstalledLauncher(folder),
    keys: { identity: servers.identity, knownHosts },
    endpoints: (route) =>
      Object.keys(addresses).map((host, index) => ({
        host,
        port: routePorts(route)[index] ?? 0,
        root: servers.root(host),
      })),
    sshAccess: (route) => ({
      ports: Object.fromEntries(
        Object.values(addresses).map((address, index) => [address, routePorts(route)[index] ?? 0]),
      ),
      knownHosts: servers.knownHosts,
      identity: servers.identity,
    }),
    commitEdition: (edition) => commit(generateSingleServiceBenchmarkLab(addresses, userInfo().username, edition)),
    roundTrips: () => sumBy(proxies, (proxy) => proxy.roundTrips()),
    async close() {
      await Promise.all(proxies.map((proxy) => proxy.close()))
      await servers.close()
      process.off('exit', cleanUp)
      cleanUp()
    },
  }
}

/** Rewrites known_hosts to list host names instead of addresses. */
function knownHostsByName(knownHosts: string, addresses: Readonly<Record<string, string>>): string {
  const names = new Map(Object.entries(addresses).map(([host, address]) => [address, host]))
  return knownHosts.replaceAll(/^\S+/gm, (address) => names.get(address) ?? address)
}

/** Two real OpenSSH servers. A proxy in front of the node shows whether a connection to the guest went through it. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startLatencyProxy } from '../../scripts/lib/bench/latency-proxy.ts'
import { startSandboxedSshServers } from '../../scripts/lib/bench/openssh-servers.ts'

export async function startNodeAndGuest() {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-jump-'))
  const programs = join(folder, 'bin')
  const hosts = ['node', 'guest'].map((name) => ({ name, root: join(folder, name), programs }))
  for (const { root } of hosts) mkdirSync(root)
  const servers = await startSandboxedSshServers(folder, hosts)
  const proxy = await startLatencyProxy(servers.port('node'), 0)
  return {
    folder,
    programs,
    servers: { ...servers, port: (host: string) => (host === 'node' ? proxy.port : servers.port(host)) },
    nodeRoundTrips: () => proxy.roundTrips(),
    async close() {
      await proxy.close()
      await servers.close()
      rmSync(folder, { recursive: true, force: true })
    },
  }
}

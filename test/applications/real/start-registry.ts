import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'
import type { Network } from '../../vm/harness/network.ts'

/** What the hosts' apt archive must offer. */
export const dockerPackages = ['busybox-static', 'ca-certificates', 'curl', 'docker-cli', 'docker-compose', 'docker.io']

/** For a test that already runs in the hosts' network namespace. */
export const ownNetwork: Pick<Network, 'inside'> = { inside: (argv) => ['setpriv', '--pdeathsig=KILL', ...argv] }

/** Starts registry.ts on port 5000. `requests` gets the path of each manifest that a host asks for. */
export async function startRegistry(network: Pick<Network, 'inside'>, address: string, ...archives: string[]) {
  const script = nodeTypeScriptArgs(join(import.meta.dirname, 'registry.ts'), address, ...archives)
  const [program, ...args] = network.inside([process.execPath, ...script])
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  await Promise.race([once(child.stdout, 'data'), once(child, 'close')])
  if (child.exitCode !== null) throw new Error('the registry did not start')

  const requests: string[] = []
  child.stdout.on('data', (chunk: Buffer) => requests.push(...chunk.toString().trim().split('\n')))
  return { requests, stop: () => void child.kill() }
}

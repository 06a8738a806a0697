/**
 * Baselines for the benchmark: the same work done with plain ssh and sftp on all hosts in parallel, without any safety
 * checks.
 */
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { agentFileCount } from './synthetic-labs.ts'
import { runBenchProgram } from './run-program.ts'

/** The SSH endpoint of one benchmark host. */
export interface BenchEndpoint {
  readonly host: string
  /** Port on 127.0.0.1. */
  readonly port: number
  /** The folder that serves as the host's root directory. */
  readonly root: string
}

export interface BenchmarkSshKeyFiles {
  /** Path of the private key. */
  readonly identity: string
  /** Path of a known_hosts file that lists each host by name. */
  readonly knownHosts: string
}

/** Runs `ssh host true` on all hosts in parallel. */
export async function runPlainSshBenchmarkBaseline(
  endpoints: readonly BenchEndpoint[],
  keys: BenchmarkSshKeyFiles,
): Promise<void> {
  await Promise.all(
    endpoints.map((endpoint) =>
      runBenchProgram('ssh', [
        ...benchmarkSshClientArgs(endpoint, keys),
        '-p',
        `${endpoint.port}`,
        '127.0.0.1',
        'true',
      ]),
    ),
  )
}

const loginScript = `const [library, identity, ...ports] = process.argv.slice(1)
for (const port of ports) {
  const client = new (require(library).Client)()
  client.on('ready', () => client.setNoDelay().exec('true', (_, channel) => channel.resume().on('close', () => client.end())))
  client.connect({ host: '127.0.0.1', port, username: os.userInfo().username, privateKey: fs.readFileSync(identity) }).setNoDelay()
}`

/** Runs `true` on all hosts from a minimal Node.js program that uses the same SSH library as quorate. */
export async function runNodeJsSshBenchmarkBaseline(
  endpoints: readonly BenchEndpoint[],
  { identity }: BenchmarkSshKeyFiles,
): Promise<void> {
  const library = createRequire(import.meta.url).resolve('ssh2')
  await runBenchProgram(process.execPath, [
    '-e',
    loginScript,
    library,
    identity,
    ...endpoints.map(({ port }) => String(port)),
  ])
}

/**
 * Uploads the dummy service's files with `sftp`, then runs `ssh host systemctl restart`, on all hosts in parallel. The
 * files to upload are created in `folder`.
 */
export async function runSftpUploadBenchmarkBaseline(
  endpoints: readonly BenchEndpoint[],
  keys: BenchmarkSshKeyFiles,
  folder: string,
  edition: number,
): Promise<void> {
  await Promise.all(
    endpoints.map(async (endpoint) => {
      const options = benchmarkSshClientArgs(endpoint, keys)
      const puts = Array.from({ length: agentFileCount }, (_, file) => {
        const path = join(folder, `${endpoint.host}-${file}`)
        writeFileSync(path, generateBenchmarkUploadContent(edition))
        return `put ${path} ${join(endpoint.root, 'etc/agent', `floor-${file}.conf`)}\n`
      })
      await runBenchProgram('sftp', [...options, '-q', '-b', '-', '-P', `${endpoint.port}`, '127.0.0.1'], {
        stdin: puts.join(''),
      })
      await runBenchProgram('ssh', [
        ...options,
        '-p',
        `${endpoint.port}`,
        '127.0.0.1',
        'systemctl restart agent.service',
      ])
    }),
  )
}

/** Content for a baseline upload, about the size of an agent file in the synthetic lab. */
export function generateBenchmarkUploadContent(edition: number): string {
  return `${'setting = 1\n'.repeat(60)}edition = ${edition}\n`
}

export function benchmarkSshClientArgs(
  { host }: BenchEndpoint,
  { identity, knownHosts }: BenchmarkSshKeyFiles,
): readonly string[] {
  const settings = {
    IdentityFile: identity,
    IdentitiesOnly: 'yes',
    UserKnownHostsFile: knownHosts,
    GlobalKnownHostsFile: '/dev/null',
    HostKeyAlias: host,
    StrictHostKeyChecking: 'yes',
    BatchMode: 'yes',
    LogLevel: 'ERROR',
  }
  return ['-F', '/dev/null', ...Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`])]
}

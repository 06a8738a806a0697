/** Benchmarks deployments over SSH against plain ssh and sftp, both with nothing to change and with changed files. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { createRequire } from 'node:module'
import type { DeployOutcome } from '../engine/outcome.ts'
import { systemdUnitMinUptimeSeconds } from '../rollout/duration.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import { agentFileCount, generateAgentLab } from './synthetic-labs.ts'
import type { BenchReport, BaselineComparison } from './report.ts'
import { runBenchProgram, createBenchRepository, createInstalledLauncher } from './programs.ts'
import { timeTasksRoundRobin, summarizeTimings, type TimingStats } from './timing.ts'
import { startBenchmarkSshServers } from './openssh-servers.ts'
import { startLatencyProxy } from './latency-proxy.ts'
import type { BenchmarkSshPortsAndKeys } from './loopback-connector.ts'

/**
 * The benchmark's dummy service is in no availability group, so the rollout has one wave. The rollout only waits to
 * check that the restarted unit keeps running.
 */
const soakSeconds = systemdUnitMinUptimeSeconds

/**
 * Runs that change nothing are so short that they need more repetitions to be stable. For the same program, 5 runs gave
 * a ratio of 1.25 and 50 runs gave 1.57.
 */
const noOpRunsFactor = 8

/** Starts the servers, measures, and stops them. `note` receives progress messages. */
export async function benchmarkDeployments(
  hosts: number,
  runs: number,
  delay: number,
  note: (text: string) => void,
): Promise<BenchReport['hostsReached']> {
  const environment = await startBenchEnvironment(hosts, delay)
  try {
    await environment.commitEdition(0)
    await environment.deploy('straight')
    note(`${hosts} OpenSSH servers on loopback: deploying without changes\n`)
    const direct = await measureRoute(environment, 'straight', runs, note)
    note(`the same servers with ${delay} ms of added latency per message: deploying without changes\n`)
    const delayed = await measureRoute(environment, 'delayed', runs, note)
    note('counting round trips\n')
    return {
      unchanged: direct.unchanged,
      againstNode: direct.againstNode,
      changed: { ...direct.changed, files: agentFileCount, soakSeconds },
      delayed: { ms: delay, unchanged: delayed.unchanged, changed: delayed.changed },
      roundTrips: await countRoundTrips(environment, hosts),
    }
  } finally {
    await environment.close()
  }
}

async function measureRoute(
  environment: BenchEnvironment,
  route: LatencyMode,
  runs: number,
  note: (text: string) => void,
) {
  const endpoints = environment.endpoints(route)
  const tasks = {
    node: () => logInWithNode(endpoints, environment.identity),
    floor: () => Promise.all(endpoints.map((endpoint) => runPlainSsh(endpoint, 'true'))),
    quorate: () => environment.deploy(route),
  }
  const unchanged = await timeTasksRoundRobin(tasks, route === 'straight' ? runs * noOpRunsFactor : runs)
  const times = { quorate: [] as number[], floor: [] as number[] }
  // Run 0 warms up the caches and is not counted. With simulated network latency, the warm-up is skipped, because the
  // latency outweighs any cache effect.
  const first = route === 'straight' ? 0 : 1
  let edition: 0 | 1 = 0
  for (let run = first; run <= runs; run += 1) {
    const title = run === 0 ? 'warm-up run' : `run ${run} of ${runs}`
    note(`changing ${agentFileCount} files and restarting a unit on each host: ${title}\n`)
    edition = edition === 0 ? 1 : 0
    await environment.commitEdition(edition)
    const start = performance.now()
    await Promise.all(endpoints.map((endpoint) => uploadWithSftp(endpoint, environment.folder, run)))
    const firstEndedAt = performance.now()
    const { steps } = await environment.deploy(route)
    const end = performance.now()
    if (steps.length === 0) throw new Error('the deployment should have changed files, but changed none')
    if (run === 0) continue
    times.floor.push(firstEndedAt - start)
    times.quorate.push(end - firstEndedAt - soakSeconds * 1000)
  }
  if (edition === 1) {
    await environment.commitEdition(0)
    await environment.deploy(route)
  }
  return {
    unchanged: compareWithBaseline(unchanged.quorate, unchanged.floor),
    againstNode: compareWithBaseline(unchanged.quorate, unchanged.node),
    changed: compareWithBaseline(summarizeTimings(times.quorate), summarizeTimings(times.floor)),
  }
}

/** Compares timings of the same work from the same benchmark run. `floor` is the baseline. */
function compareWithBaseline(quorate: TimingStats, floor: TimingStats): BaselineComparison {
  return { quorate, floor, ratio: quorate.median / floor.median }
}

/**
 * Counts round trips per host for a run that changes nothing and a run that changes files. The difference is the cost
 * of the step.
 */
async function countRoundTrips(environment: BenchEnvironment, hosts: number) {
  const countOneRun = async () => {
    const before = environment.roundTrips()
    await environment.deploy('delayed')
    return (environment.roundTrips() - before) / hosts
  }
  const unchanged = await countOneRun()
  await environment.commitEdition(1)
  const changed = await countOneRun()
  return { unchanged, changed, step: changed - unchanged }
}

/** Real OpenSSH servers on loopback, latency proxies in front of them, and a lab in its own Git repository. */
interface BenchEnvironment {
  readonly folder: string
  /** Path of the client's private key. */
  readonly identity: string
  /** The hosts' SSH endpoints, either direct or through the latency proxies. */
  endpoints(route: LatencyMode): readonly BenchEndpoint[]
  /** Runs the equivalent of `quorate deploy --apply` in a separate process. */
  deploy(route: LatencyMode): Promise<DeployOutcome>
  /** Writes the given version of the benchmark lab and commits it. */
  commitEdition(edition: 0 | 1): Promise<void>
  /** Total round trips through the proxies so far, for all hosts. */
  roundTrips(): number
  close(): Promise<void>
}

export type LatencyMode = 'straight' | 'delayed'

/** Starts the given number of hosts. `delayMs` is added to every message that goes through the latency proxies. */
async function startBenchEnvironment(count: number, delayMs: number): Promise<BenchEnvironment> {
  const hosts = Array.from({ length: count }, (_, n) => ({ host: `h${n + 1}`, address: `192.0.2.${n + 1}` }))
  const addresses = Object.fromEntries(hosts.map(({ host, address }) => [host, address]))
  const servers = await startBenchmarkSshServers(addresses, ['etc/agent'])
  const { identity, knownHosts } = servers
  const folder = mkdtempSync(join(tmpdir(), 'quorate-bench-'))
  const proxies = await Promise.all(hosts.map(({ address }) => startLatencyProxy(servers.port(address), delayMs)))
  const cleanUp = () => rmSync(folder, { recursive: true, force: true })
  process.once('exit', cleanUp)
  // For the baselines, known_hosts lists host names instead of addresses.
  const knownHostsFile = join(folder, 'known_hosts')
  const toHostName = (word: string) => hosts.find(({ address }) => address === word)?.host ?? word
  writeFileSync(knownHostsFile, knownHosts.replaceAll(/^\S+/gm, toHostName))
  const { lab, commit } = await createBenchRepository(join(folder, 'repository'))
  const args = [createInstalledLauncher(folder), 'bench-part', 'deploy', '--lab', lab]
  const endpoints = (route: LatencyMode) =>
    hosts.map(({ host, address }, index) => {
      const port = route === 'straight' ? servers.port(address) : proxies[index]!.port
      return { host, address, port, root: servers.root(host), options: sshOptions(host, identity, knownHostsFile) }
    })
  return {
    folder,
    identity,
    endpoints,
    async deploy(route) {
      const ports = Object.fromEntries(endpoints(route).map(({ address, port }) => [address, port]))
      const stdin = JSON.stringify({ ports, knownHosts, identity } satisfies BenchmarkSshPortsAndKeys)
      return JSON.parse(await runBenchProgram(process.execPath, args, { cwd: folder, stdin })) as DeployOutcome
    },
    commitEdition: (edition) => commit(generateAgentLab(addresses, userInfo().username, edition)),
    roundTrips: () => sumBy(proxies, (proxy) => proxy.roundTrips()),
    async close() {
      await Promise.all(proxies.map((proxy) => proxy.close()))
      await servers.close()
      process.off('exit', cleanUp)
      cleanUp()
    },
  }
}

/** The SSH endpoint of one benchmark host. */
interface BenchEndpoint {
  readonly host: string
  /** Port on 127.0.0.1. */
  readonly port: number
  /** The folder that serves as the host's root directory. */
  readonly root: string
  /** The arguments for ssh and sftp. */
  readonly options: readonly string[]
}

function sshOptions(host: string, identity: string, knownHostsFile: string): readonly string[] {
  const settings = {
    IdentityFile: identity,
    IdentitiesOnly: 'yes',
    UserKnownHostsFile: knownHostsFile,
    GlobalKnownHostsFile: '/dev/null',
    HostKeyAlias: host,
    StrictHostKeyChecking: 'yes',
    BatchMode: 'yes',
    LogLevel: 'ERROR',
  }
  return ['-F', '/dev/null', ...Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`])]
}

function runPlainSsh({ options, port }: BenchEndpoint, command: string): Promise<string> {
  return runBenchProgram('ssh', [...options, '-p', String(port), '127.0.0.1', command])
}

/** The baseline for a change: the same work without any safety checks. The files to upload are created in `folder`. */
async function uploadWithSftp(endpoint: BenchEndpoint, folder: string, edition: number): Promise<void> {
  const { host, port, root, options } = endpoint
  let stdin = ''
  for (let file = 0; file < agentFileCount; file += 1) {
    const path = join(folder, `${host}-${file}`)
    // About the size of an agent file in the synthetic lab.
    writeFileSync(path, `${'setting = 1\n'.repeat(60)}edition = ${edition}\n`)
    stdin += `put ${path} ${join(root, 'etc/agent', `floor-${file}.conf`)}\n`
  }
  await runBenchProgram('sftp', [...options, '-q', '-b', '-', '-P', String(port), '127.0.0.1'], { stdin })
  await runPlainSsh(endpoint, 'systemctl restart agent.service')
}

/** Runs `true` on all hosts from a minimal Node.js program that uses the same SSH library as quorate. */
function logInWithNode(endpoints: readonly BenchEndpoint[], identity: string): Promise<string> {
  const library = createRequire(import.meta.url).resolve('ssh2')
  const ports = endpoints.map(({ port }) => String(port))
  return runBenchProgram(process.execPath, ['-e', loginScript, library, identity, ...ports])
}

const loginScript = `const [library, identity, ...ports] = process.argv.slice(1)
for (const port of ports) {
  const client = new (require(library).Client)()
  client.on('ready', () => client.setNoDelay().exec('true', (_, channel) => channel.resume().on('close', () => client.end())))
  client.connect({ host: '127.0.0.1', port, username: os.userInfo().username, privateKey: fs.readFileSync(identity) }).setNoDelay()
}`

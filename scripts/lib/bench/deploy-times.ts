/** Benchmarks deployments over SSH against plain ssh and sftp, both with nothing to change and with changed files. */
import type { DeployOutcome } from '../engine/outcome.ts'
import { systemdUnitMinUptimeSeconds } from '../rollout/duration.ts'
import {
  runNodeJsSshBenchmarkBaseline,
  runPlainSshBenchmarkBaseline,
  runSftpUploadBenchmarkBaseline,
} from './ssh-baseline.ts'
import { agentFileCount } from './synthetic-labs.ts'
import { compareTimingsWithBaseline, type BenchReport } from './report.ts'
import { runBenchProgram } from './run-program.ts'
import { startBenchEnvironment, type BenchEnvironment, type LatencyMode } from './environment.ts'
import { timeTasksRoundRobin, summarizeTimings } from './timing.ts'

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
    await runDeploy(environment, 'straight')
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
      ansible: null,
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
  const unchanged = await timeTasksRoundRobin(
    {
      node: () => runNodeJsSshBenchmarkBaseline(endpoints, environment.keys),
      floor: () => runPlainSshBenchmarkBaseline(endpoints, environment.keys),
      quorate: () => runDeploy(environment, route).then(() => {}),
    },
    route === 'straight' ? runs * noOpRunsFactor : runs,
  )
  const times = { quorate: [] as number[], floor: [] as number[] }
  // Run 0 warms up the caches and is not counted. With simulated network latency, the warm-up is skipped, because the
  // latency outweighs any cache effect.
  const first = route === 'straight' ? 0 : 1
  let edition: 0 | 1 = 0
  for (let run = first; run <= runs; run += 1) {
    note(
      `changing ${agentFileCount} files and restarting a unit on each host: ${run === 0 ? 'warm-up run' : `run ${run} of ${runs}`}\n`,
    )
    edition = edition === 0 ? 1 : 0
    await environment.commitEdition(edition)
    const start = performance.now()
    await runSftpUploadBenchmarkBaseline(endpoints, environment.keys, environment.folder, run)
    const firstEndedAt = performance.now()
    const { steps } = await runDeploy(environment, route)
    const end = performance.now()
    if (steps === 0) throw new Error('the deployment should have changed files, but changed none')
    if (run === 0) continue
    times.floor.push(firstEndedAt - start)
    times.quorate.push(end - firstEndedAt - soakSeconds * 1000)
  }
  if (edition === 1) {
    await environment.commitEdition(0)
    await runDeploy(environment, route)
  }
  return {
    unchanged: compareTimingsWithBaseline(unchanged),
    againstNode: compareTimingsWithBaseline({ ...unchanged, floor: unchanged.node }),
    changed: compareTimingsWithBaseline({
      quorate: summarizeTimings(times.quorate),
      floor: summarizeTimings(times.floor),
    }),
  }
}

/**
 * Counts round trips per host for a run that changes nothing and a run that changes files. The difference is the cost
 * of the step.
 */
async function countRoundTrips(environment: BenchEnvironment, hosts: number) {
  const countOneRun = async () => {
    const before = environment.roundTrips()
    await runDeploy(environment, 'delayed')
    return (environment.roundTrips() - before) / hosts
  }
  const unchanged = await countOneRun()
  await environment.commitEdition(1)
  const changed = await countOneRun()
  return { unchanged, changed, step: changed - unchanged }
}

/** Runs the equivalent of `quorate deploy --apply` in a separate process and returns the number of confirmed steps. */
async function runDeploy(environment: BenchEnvironment, route: LatencyMode): Promise<{ readonly steps: number }> {
  const args = [environment.launcher, 'bench-part', 'deploy', '--lab', environment.lab]
  const output = await runBenchProgram(process.execPath, args, {
    cwd: environment.folder,
    stdin: JSON.stringify(environment.sshAccess(route)),
  })
  const outcome = JSON.parse(output) as DeployOutcome
  return { steps: outcome.steps.length }
}

/** Times changes to the example lab by wall clock: with quorate and with Ansible, on the same OpenSSH servers. */
import { mkdtempSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ansibleVersion, timeAnsibleRollout } from './ansible.ts'
import { assertWorkloadFilesChanged, readWorkloadFiles, renderWorkloadFiles, type HostFileTexts } from './workloads.ts'
import { startExampleLabHosts, removeSimulatedHosts, type ExampleLabHosts } from './example-hosts.ts'
import { localSshdBinaryPath } from './openssh-servers.ts'
import type { PlannedBenchRollout, RolloutDurationEstimate } from './rollout-estimates.ts'
import { measureSeconds } from './timing.ts'

/** Each time is that of one complete run, and is absent if it was not measured. */
export interface RolloutFigures extends RolloutDurationEstimate {
  /** quorate's time, including all checks and watch periods. */
  readonly measuredSeconds?: number
  /** Ansible's time for the same files and commands, one host at a time. */
  readonly ansibleSeconds?: number
  /** The same with Ansible's default of five forks. */
  readonly ansibleForksSeconds?: number
}

export interface TimedBenchmarkRollouts {
  readonly rollouts: readonly RolloutFigures[]
  /** The measurements that need a program which is not installed, with reasons. */
  readonly skipped: readonly string[]
  /** The runs that have failed, with reasons. */
  readonly failures: readonly string[]
}

/** `note` receives progress messages. */
export async function timeBenchmarkRollouts(
  planned: readonly PlannedBenchRollout[],
  note: (text: string) => void,
): Promise<TimedBenchmarkRollouts> {
  const timed = planned.filter(({ isTimed }) => isTimed)
  const figures = new Map<string, RolloutFigures>(planned.map(({ estimate }) => [estimate.name, estimate]))
  if (localSshdBinaryPath === null) {
    const reason = 'the rollouts of the example lab: sshd is not installed (apt-get install openssh-server)'
    return { rollouts: [...figures.values()], skipped: [reason], failures: [] }
  }
  const skipped: string[] = []
  const failures: string[] = []
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-rollouts-')))
  const cleanUp = () => removeSimulatedHosts(folder)
  process.once('exit', cleanUp)
  let hosts: ExampleLabHosts | undefined
  try {
    const ansible = await ansibleVersion()
    if (ansible === null)
      skipped.push('the comparison with Ansible: Ansible is not installed (apt-get install ansible-core)')
    note('deploying the example lab to simulated hosts, which is not timed\n')
    hosts = await startExampleLabHosts(folder, timed)
    for (const change of timed) {
      const result = await timeChange({ hosts, ansible, folder, note }, change)
      figures.set(change.estimate.name, result.figures)
      failures.push(...result.failures)
    }
  } catch (error) {
    failures.push(`the rollouts of the example lab: ${describeError(error)}`)
  } finally {
    await hosts?.servers.close()
    process.off('exit', cleanUp)
    cleanUp()
  }
  return { rollouts: [...figures.values()], skipped, failures }
}

interface RolloutTimingContext {
  readonly hosts: ExampleLabHosts
  /** Ansible's version, or null if it is not installed. */
  readonly ansible: string | null
  readonly folder: string
  readonly note: (text: string) => void
}

/** quorate runs first, because Ansible copies the files that quorate has written, with their secrets. */
async function timeChange({ hosts, ansible, folder, note }: RolloutTimingContext, change: PlannedBenchRollout) {
  const { estimate, workloads, after } = change
  const jumpHosts = new Map(Object.values(after.hosts).map(({ host, way }) => [host, way.via[0] ?? null]))
  let figures: RolloutFigures = estimate
  let tool = ''
  const announce = (name: string) => {
    tool = name
    note(`timing ${estimate.name} with ${tool}\n`)
  }
  /** `run` returns its duration in seconds. Throws unless the hosts have the new files afterwards. */
  const runAndVerify = (expected: HostFileTexts, run: (deploy: () => Promise<unknown>) => Promise<number>) =>
    hosts.withChange(change, async (deploy) => {
      const before = readWorkloadFiles(hosts.hostsFolder, workloads)
      const seconds = await run(deploy)
      const texts = readWorkloadFiles(hosts.hostsFolder, workloads)
      assertWorkloadFilesChanged(workloads, { before, after: texts, expected })
      return { seconds, texts }
    })
  try {
    announce('quorate')
    const { seconds, texts } = await runAndVerify(renderWorkloadFiles(workloads, hosts.secrets), measureSeconds)
    figures = { ...figures, measuredSeconds: seconds }
    const rollout = { workloads, texts, jumpHosts, servers: hosts.servers, hostsFolder: hosts.hostsFolder }
    for (const { key, concurrency, title } of ansible === null ? [] : ansibleRuns) {
      announce(`Ansible ${ansible}, ${title}`)
      const run = () => timeAnsibleRollout(rollout, concurrency, join(folder, 'ansible'))
      figures = { ...figures, [key]: (await runAndVerify(texts, run)).seconds }
    }
    return { figures, failures: [] }
  } catch (error) {
    return { figures, failures: [`${estimate.name} with ${tool}: ${describeError(error)}`] }
  }
}

const ansibleRuns = [
  { key: 'ansibleSeconds', concurrency: 'serial', title: 'one host at a time' },
  { key: 'ansibleForksSeconds', concurrency: 'forks', title: 'five forks' },
] as const

function describeError(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

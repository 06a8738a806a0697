/** `quorate bench`: our own figures, as relations to what the same work takes at the least, in the same run on the same machine. */
import { availableParallelism } from 'node:os'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { ansibleSeconds, ansibleVersion } from './lib/bench/ansible.ts'
import { userSpaceCarriers } from './lib/bench/carriers.ts'
import { footprint } from './lib/bench/footprint.ts'
import { onHosts } from './lib/bench/on-hosts.ts'
import { sshdPath } from './lib/bench/openssh.ts'
import { previews } from './lib/bench/previews.ts'
import type { BenchReport } from './lib/bench/report.ts'
import { rolloutFigures, type RolloutFigures } from './lib/bench/rollouts.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { benchText, rolloutTable } from './lib/review/text/bench-text.ts'
import type { Terminal } from './cli/terminal.ts'

export interface BenchOptions {
  readonly hosts: string
  readonly runs: string
  readonly delay: string
  /** Nothing but the rollouts of the example lab, with Ansible beside them. */
  readonly rollouts: boolean
  readonly json: boolean
}

/** Prints a table, or with --json one document. Some minutes. */
export async function bench(options: BenchOptions, terminal: Terminal): Promise<Exit> {
  const hosts = wholeNumber('--hosts', options.hosts, 1, 250)
  const runs = wholeNumber('--runs', options.runs, 1, 100)
  const delay = wholeNumber('--delay', options.delay, 0, 10_000)
  const began = performance.now()
  const note = (text: string) => terminal.note(`${clock(performance.now() - began)}  ${text}`)
  // Ended by hand, it ends its servers.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130))
  const { rollouts, without } = await rolloutsBeside(note)
  if (options.rollouts) {
    terminal.out(options.json ? document(rollouts) : rolloutTable(rollouts, terminal.columns))
    return 0
  }
  note('size and start-up\n')
  const size = await footprint(runs)
  note('preview: check, render both sides, compare, diff, plan\n')
  const preview = await previews(runs)
  const hostsReached = sshdPath === null ? null : await onHosts(hosts, runs, delay, note)
  const carriers = await userSpaceCarriers()
  const report: BenchReport = {
    format: 1,
    hosts,
    runs,
    machine: { node: process.version, cores: availableParallelism() },
    footprint: size,
    preview,
    rollouts,
    hostsReached,
    ...(carriers === null ? {} : { userSpaceCarriers: carriers }),
    notMeasured: [
      ...(carriers === null ? ['the carriers: it takes namespaces, tinc, wireguard-tools and wireguard-go'] : []),
      ...(sshdPath === null ? ['everything on hosts: there is no sshd here (apt-get install openssh-server)'] : []),
      ...(without === null ? [] : [`the same files by Ansible: ${without}`]),
    ],
  }
  terminal.out(options.json ? document(report) : benchText(report, terminal.columns))
  return 0
}

/** `without`: why Ansible's column is empty; null where it is not. */
async function rolloutsBeside(
  note: (text: string) => void,
): Promise<{ readonly rollouts: readonly RolloutFigures[]; readonly without: string | null }> {
  note('rollouts of the example lab\n')
  const planned = await rolloutFigures()
  const alone = planned.map(({ name, hosts, steps, waves, seconds }) => ({ name, hosts, steps, waves, seconds }))
  const version = await ansibleVersion()
  if (version === null) return { rollouts: alone, without: 'it is not installed here (apt-get install ansible-core)' }
  if (sshdPath === null) return { rollouts: alone, without: 'there is no sshd here' }
  const rollouts: RolloutFigures[] = []
  for (const { chores, ...figures } of planned) {
    note(`the same files and units by Ansible ${version}: ${figures.name}\n`)
    try {
      rollouts.push({ ...figures, ansibleSeconds: await ansibleSeconds(chores) })
    } catch (error) {
      return { rollouts: alone, without: error instanceof Error ? error.message : String(error) }
    }
  }
  return { rollouts, without: null }
}

function document(value: BenchReport | readonly RolloutFigures[]): string {
  return `${JSON.stringify(sortedKeys(value), null, 2)}\n`
}

/** "2:05", in minutes and seconds. */
function clock(ms: number): string {
  const seconds = Math.round(ms / 1000)
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}

function wholeNumber(option: string, text: string, least: number, most: number): number {
  const number = Number(text)
  if (/^\d+$/.test(text) && number >= least && number <= most) return number
  throw new FailureError(
    {
      code: 'usage',
      what: `${option} ${JSON.stringify(text)} is not a whole number from ${least} to ${most}`,
      where: option,
      now: 'nothing was measured',
      next: `give a number, for example ${option} ${Math.max(least, 3)}`,
    },
    2,
  )
}

/**
 * Samples the health of group members, and the values that they must agree on. It runs inside each machine, so that
 * network faults do not affect the sampling.
 */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import type { AgreementCheck, Group, GroupMember, Probe } from '../../../../renderers/renderer.ts'
import { extractValueMembersMustAgreeOn } from '../../hosts/groups/group-health.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import type { RehearsalMachine } from '../machines/machine.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import script from './host-sampler.sh'
import type { AvailabilitySample, AvailabilityTimeSeries } from './series.ts'

/** The health probes and agreement checks to sample on one machine. */
export interface SamplingPlan {
  readonly host: string
  readonly members: readonly { readonly id: string; readonly probes: readonly Probe[] }[]
  readonly agreements: readonly { readonly group: string; readonly agreement: AgreementCheck }[]
}

/**
 * The values that one group member reported over time for an agreement check, which compares values across the members.
 */
export interface AgreementHistory {
  readonly group: string
  readonly title: string
  readonly across: AgreementCheck['across']
  readonly host: string
  readonly readings: readonly { readonly at: number; readonly value: string }[]
}

export interface HostHealthSamples {
  readonly series: readonly AvailabilityTimeSeries[]
  readonly agreementHistories: readonly AgreementHistory[]
}

export interface HostHealthSampler {
  stop(): Promise<HostHealthSamples>
}

/** The exit code of timeout(1) if the command timed out. */
const timeoutExitCode = 124

/** The approximate length of one sampling cycle: a half-second pause plus the probes. */
const cycleMs = 700

/**
 * Lists each host's group members, each with those of its probes that do not depend on peers. Members without any probe
 * are skipped.
 */
export function planHostHealthSampling(groups: readonly Group[]): readonly SamplingPlan[] {
  const members = groups.flatMap((group) => group.members.map((member) => ({ group, member })))
  const hosts = unique(members.map(({ member }) => member.host)).filter((host) => host !== '')
  return hosts.flatMap((host) => {
    const hostMembers = members.filter(({ member }) => member.host === host && member.up.length > 0)
    if (hostMembers.length === 0) return []
    return [
      {
        host,
        members: hostMembers.map(({ member }) => ({ id: member.id, probes: localProbes(member) })),
        agreements: hostMembers.flatMap(({ group }) =>
          group.agree.map((agreement) => ({ group: group.id, agreement })),
        ),
      },
    ]
  })
}

function localProbes({ up }: GroupMember): readonly Probe[] {
  return up.filter(({ peers }) => peers === undefined)
}

/** Samples until it is stopped or the machine goes down. */
export function startHostHealthSampler(machine: RehearsalMachine, plan: SamplingPlan): HostHealthSampler {
  const calls = batchCalls(plan)
  const [program = '', ...args]: readonly string[] = [...machine.nsenterPrefix(), '/bin/sh', '-c', script.text]
  const offset = Date.now() - uptimeMs()
  const child = spawn(program, args, {
    stdio: ['pipe', 'pipe', 'ignore'],
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
  })
  const output: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => output.push(chunk))
  child.stdin.on('error', () => child.stdin.destroy())
  child.stdin.end(`${calls.map(({ run }) => run.join('\u001f')).join('\n')}\n`)
  const exited = new Promise<void>((resolve) => {
    child.once('exit', () => resolve())
    child.once('error', () => resolve())
  })
  // During shutdown, a machine briefly suspends all its processes. nsenter then suspends itself too, and would block
  // the shutdown forever without SIGCONT.
  const resumeTimer = setInterval(() => child.kill('SIGCONT'), 1000).unref()
  void exited.then(() => clearInterval(resumeTimer))
  return {
    async stop() {
      child.kill('SIGKILL')
      await exited
      // The script inside the machine survives the kill, and exits when its output is closed.
      child.stdout.destroy()
      return parseSamplerOutput(Buffer.concat(output).toString(), plan, offset)
    },
  }
}

/**
 * One program call and the probe commands that it covers. `systemctl is-active` probes are batched into a single call.
 */
interface SamplerCall {
  readonly run: readonly string[]
  readonly commandKeys: readonly string[]
}

function batchCalls({ members, agreements }: SamplingPlan): readonly SamplerCall[] {
  const all = [
    ...members.flatMap(({ probes }) => probes.map(({ run }) => run)),
    ...agreements.map(({ agreement }) => agreement.run),
  ]
  const runs = [...new Map(all.map((run) => [commandKey(run), run])).values()]
  const units = runs.filter((run) => run.length === 3 && commandKey(run.slice(0, 2)) === isActiveKey)
  const others = runs.filter((run) => !units.includes(run)).map((run) => ({ run, commandKeys: [commandKey(run)] }))
  if (units.length === 0) return others
  const run = [...isActiveKey.split(separator), ...units.flatMap(([, , unit]) => unit ?? [])]
  return [{ run, commandKeys: units.map(commandKey) }, ...others]
}

const separator = '\u001f'
const isActiveKey = `systemctl${separator}is-active`

function commandKey(run: readonly string[]): string {
  return run.join(separator)
}

/** Splits a call's output into the result that each command would have had on its own. */
function splitResults(
  { commandKeys }: SamplerCall,
  exit: number,
  lines: readonly string[],
): readonly (readonly [string, CommandResult])[] {
  if (commandKeys.length === 1 || exit === timeoutExitCode)
    return commandKeys.map((key) => [key, { exit, stdout: lines.join('\n'), stderr: '' }])
  // Per systemctl(1), there is one line per unit, and the exit code for an inactive unit is 3.
  return commandKeys.map((key, index) => {
    const stdout = lines[index] ?? ''
    return [key, { exit: /^(?:active|reloading)$/.test(stdout) ? 0 : 3, stdout, stderr: '' }]
  })
}

/**
 * Converts the sampler's output to series. `offset` is the time at which the machine's uptime was 0, in milliseconds
 * since the epoch.
 */
export function parseSamplerOutput(text: string, plan: SamplingPlan, offset: number): HostHealthSamples {
  const calls = batchCalls(plan)
  const latest = new Map<string, CommandResult>()
  const samples = new Map<string, AvailabilitySample[]>()
  const readings = plan.agreements.map((): { at: number; value: string }[] => [])
  // Skip the last block, because it may be truncated.
  for (const block of text.split('\u001e').slice(1, -1)) {
    const [head = '', ...rest] = block.split('\n')
    const [up, index, exit] = head.split(' ')
    const at = offset + Number(up) * 1000
    const call = calls[Number(index)]
    if (call === undefined) continue
    for (const [key, result] of splitResults(call, Number(exit), rest)) {
      latest.set(key, result)
      for (const [agreementIndex, { agreement }] of plan.agreements.entries())
        if (commandKey(agreement.run) === key)
          readings[agreementIndex]?.push({ at, value: extractValueMembersMustAgreeOn(agreement, result) })
    }
    if (Number(index) !== calls.length - 1) continue
    for (const { id, probes } of plan.members) {
      // Ignore timeouts, because systemd does not respond while it reloads its units.
      if (probes.some((probe) => latest.get(commandKey(probe.run))?.exit === timeoutExitCode)) continue
      const ok = probes.every((probe) => {
        const result = latest.get(commandKey(probe.run))
        return result !== undefined && describeProbeFailure(probe, result) === null
      })
      const memberSamples = samples.get(id) ?? []
      memberSamples.push({ at, isUp: ok })
      samples.set(id, memberSamples)
    }
  }
  return {
    series: plan.members.map(({ id }) => ({ id, kind: 'member', intervalMs: cycleMs, samples: samples.get(id) ?? [] })),
    agreementHistories: plan.agreements.map(({ group, agreement: { title, across } }, index) => ({
      group,
      title,
      across,
      host: plan.host,
      readings: readings[index] ?? [],
    })),
  }
}

/** All machines share one kernel, so they all read the same uptime. */
function uptimeMs(): number {
  return Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
}

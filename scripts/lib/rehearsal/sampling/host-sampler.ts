/**
 * Samples the health of group members, and the values that they must agree on. It runs inside each machine, so that
 * network faults do not affect the sampling.
 */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { once } from 'node:events'
import type { AgreementCheck, Group, Probe } from '../../../../renderers/renderer.ts'
import { extractAgreedValue } from '../../hosts/groups/group-health.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import type { RehearsalMachine } from '../machines/machine.ts'
import script from './host-sampler.sh'
import type { AvailabilitySample, SampleSeries } from './series.ts'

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

export interface RehearsalSamples {
  readonly series: readonly SampleSeries[]
  readonly agreementHistories: readonly AgreementHistory[]
}

export interface HostHealthSampler {
  stop(): Promise<RehearsalSamples>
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
  const all = groups.flatMap((group) => group.members.map((member) => ({ ...member, group })))
  const plans: SamplingPlan[] = []
  for (const [host, onHost] of Map.groupBy(all, (member) => member.host)) {
    const probed = onHost.filter(({ up }) => up.length > 0)
    if (host === '' || probed.length === 0) continue
    const members = probed.map(({ id, up }) => ({ id, probes: up.filter(({ peers }) => peers === undefined) }))
    const agreements = probed.flatMap(({ group }) => group.agree.map((agreement) => ({ group: group.id, agreement })))
    plans.push({ host, members, agreements })
  }
  return plans
}

/** Samples until it is stopped or the machine goes down. */
export function startHostHealthSampler(machine: RehearsalMachine, plan: SamplingPlan): HostHealthSampler {
  const calls = batchCalls(plan)
  const [program = '', ...args]: readonly string[] = [...machine.nsenterPrefix(), '/bin/sh', '-c', script.text]
  const offset = Date.now() - uptimeMs()
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'], env })
  const output: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => output.push(chunk))
  child.stdin.on('error', () => child.stdin.destroy())
  child.stdin.end(`${calls.map(({ run }) => commandKey(run)).join('\n')}\n`)
  const exited = once(child, 'exit').catch(() => {})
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
  const checks = [...members.flatMap(({ probes }) => probes), ...agreements.map(({ agreement }) => agreement)]
  const runs = [...new Map(checks.map(({ run }) => [commandKey(run), run])).values()]
  const units = runs.filter((run) => run.length === 3 && run[0] === 'systemctl' && run[1] === 'is-active')
  const others = runs.filter((run) => !units.includes(run)).map((run) => ({ run, commandKeys: [commandKey(run)] }))
  if (units.length === 0) return others
  const batch = ['systemctl', 'is-active', ...units.flatMap((run) => run.slice(2))]
  return [{ run: batch, commandKeys: units.map(commandKey) }, ...others]
}

function commandKey(run: readonly string[]): string {
  return run.join('\u001f')
}

/** Splits a call's output into the result that each command would have had on its own. */
function splitResults({ commandKeys }: SamplerCall, exit: number, lines: readonly string[]): [string, CommandResult][] {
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
export function parseSamplerOutput(text: string, plan: SamplingPlan, offset: number): RehearsalSamples {
  const calls = batchCalls(plan)
  const latest = new Map<string, CommandResult>()
  const samples = new Map<string, AvailabilitySample[]>(plan.members.map(({ id }) => [id, []]))
  const agreementHistories = plan.agreements.map(({ group, agreement: { title, across } }) => {
    const readings: { at: number; value: string }[] = []
    return { group, title, across, host: plan.host, readings }
  })
  // Skip the last block, because it may be truncated.
  for (const block of text.split('\u001e').slice(1, -1)) {
    const [head = '', ...rest] = block.split('\n')
    const [up, index, exit] = head.split(' ')
    const at = offset + Number(up) * 1000
    const call = calls[Number(index)]
    if (call === undefined) continue
    for (const [key, result] of splitResults(call, Number(exit), rest)) {
      latest.set(key, result)
      for (const [position, { agreement }] of plan.agreements.entries())
        if (commandKey(agreement.run) === key)
          agreementHistories[position]?.readings.push({ at, value: extractAgreedValue(agreement, result) })
    }
    if (Number(index) !== calls.length - 1) continue
    for (const { id, probes } of plan.members) {
      // Ignore timeouts, because systemd does not respond while it reloads its units.
      if (probes.some((probe) => latest.get(commandKey(probe.run))?.exit === timeoutExitCode)) continue
      const ok = probes.every((probe) => {
        const result = latest.get(commandKey(probe.run))
        return result !== undefined && describeProbeFailure(probe, result) === null
      })
      samples.get(id)?.push({ at, isUp: ok })
    }
  }
  return {
    series: plan.members.map(({ id }) => ({ id, kind: 'member', intervalMs: cycleMs, samples: samples.get(id) ?? [] })),
    agreementHistories,
  }
}

/** All machines share one kernel, so they all read the same uptime. */
function uptimeMs(): number {
  return Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
}

/** Checks the health of a lab's groups by running probes directly on the rehearsal machines. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Group } from '../../../../renderers/renderer.ts'
import { describeDisagreement, extractAgreedValue } from '../../hosts/groups/group-health.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import type { RehearsalMachine } from '../machines/machine.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

type ProbedMachine = Pick<RehearsalMachine, 'name' | 'isOn' | 'exec'>

const machineOffResult: CommandResult = { exit: 255, stdout: '', stderr: 'the rehearsal host is powered off' }

/**
 * Waits until all groups are healthy at the same time and returns null. After `ms`, returns the failures from the last
 * check.
 */
export async function waitForTwinHealth(
  labGroups: readonly Group[],
  machine: (host: string) => ProbedMachine,
  ms: number,
): Promise<string | null> {
  // A quorum device is a member without a host.
  const groups = labGroups.map((group) => ({ ...group, members: group.members.filter(({ host }) => host !== '') }))
  const deadline = performance.now() + ms
  for (;;) {
    const unhealthy = await findUnhealthyGroups(groups, machine)
    const [first] = unhealthy
    if (first === undefined) return null
    if (performance.now() > deadline) return unhealthy.flatMap(({ failures }) => failures).join('; ')
    // Poll only the first unhealthy group, because polling all would take CPU time from the machines that are
    // recovering.
    do await sleep(250)
    while (performance.now() <= deadline && (await findUnhealthyGroups([first.group], machine)).length > 0)
  }
}

/** Returns the unhealthy groups, each with all its failures. */
async function findUnhealthyGroups(
  groups: readonly Group[],
  machine: (host: string) => ProbedMachine,
): Promise<readonly { readonly group: Group; readonly failures: readonly string[] }[]> {
  const hosts = unique(groups.flatMap(({ members }) => members.map(({ host }) => host)))
  const probing = hosts.map(async (host) => [host, await runProbes(groups, machine(host))] as const)
  const results = new Map(await Promise.all(probing))
  const resultOf = (host: string, run: readonly string[]) => results.get(host)?.get(run.join('\n')) ?? machineOffResult
  const checked = groups.map((group) => {
    const failures: (string | null)[] = []
    for (const { host, up } of group.members)
      for (const probe of up) failures.push(describeProbeFailure(probe, resultOf(host, probe.run)))
    for (const agreement of group.agree) {
      const readValue = (host: string) => extractAgreedValue(agreement, resultOf(host, agreement.run))
      const values = group.members.map(({ host }) => ({ host, value: readValue(host) }))
      failures.push(describeDisagreement(agreement, values))
    }
    return { group, failures: failures.filter((failure) => failure !== null) }
  })
  return checked.filter(({ failures }) => failures.length > 0)
}

async function runProbes(groups: readonly Group[], machine: ProbedMachine): Promise<Map<string, CommandResult>> {
  const runs = new Map<string, readonly string[]>()
  for (const { members, agree } of groups) {
    for (const { up } of members.filter(({ host }) => host === machine.name))
      for (const { run } of [...up, ...agree]) runs.set(run.join('\n'), run)
  }
  const results = [...runs].map(async ([key, run]) => {
    if (!machine.isOn) return [key, machineOffResult] as const
    const { exit, stdout, stderr } = await machine.exec(['timeout', '10', ...run])
    return [key, { exit: exit ?? 255, stdout, stderr }] as const
  })
  return new Map(await Promise.all(results))
}

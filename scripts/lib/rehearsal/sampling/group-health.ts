/** Checks the health of a lab's groups by running probes directly on the rehearsal machines. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Group } from '../../../../renderers/renderer.ts'
import { describeDisagreement, extractValueMembersMustAgreeOn } from '../../hosts/groups/group-health.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import type { RehearsalMachine } from '../machines/machine.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

type ProbedMachine = Pick<RehearsalMachine, 'name' | 'isOn' | 'exec'>

/** Returns the unhealthy groups, each with all its failures. */
async function findUnhealthyGroups(
  groups: readonly Group[],
  machine: (host: string) => ProbedMachine,
): Promise<readonly { readonly group: Group; readonly failures: readonly string[] }[]> {
  const hosts = unique(groups.flatMap(({ members }) => members.map(({ host }) => host)))
  const results = new Map(
    await Promise.all(hosts.map(async (host) => [host, await runProbes(groups, machine(host))] as const)),
  )
  return groups.flatMap((group) => {
    const members = group.members.flatMap(({ host, up }) =>
      up.flatMap(
        (probe) => describeProbeFailure(probe, results.get(host)?.get(probe.run.join('\n')) ?? machineOffResult) ?? [],
      ),
    )
    const disagreements = group.agree.flatMap((agreement) => {
      const key = agreement.run.join('\n')
      const values = group.members.map(({ host }) => ({
        host,
        value: extractValueMembersMustAgreeOn(agreement, results.get(host)?.get(key) ?? machineOffResult),
      }))
      return describeDisagreement(agreement, values) ?? []
    })
    const failures = [...members, ...disagreements]
    return failures.length === 0 ? [] : [{ group, failures }]
  })
}

/**
 * Waits until all groups are healthy at the same time and returns null. After `ms`, returns the failures from the last
 * check.
 */
export async function waitForHealthyRehearsalGroups(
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

const machineOffResult: CommandResult = { exit: 255, stdout: '', stderr: 'the rehearsal host is powered off' }

async function runProbes(
  groups: readonly Group[],
  machine: ProbedMachine,
): Promise<ReadonlyMap<string, CommandResult>> {
  const commands = groups.flatMap((group) => {
    const localMembers = group.members.filter(({ host }) => host === machine.name)
    return localMembers.flatMap(({ up }) => [...up.map(({ run }) => run), ...group.agree.map(({ run }) => run)])
  })
  const runs = new Map(commands.map((run) => [run.join('\n'), run]))
  const results = [...runs].map(async ([key, run]) => {
    if (!machine.isOn) return [key, machineOffResult] as const
    const { exit, stdout, stderr } = await machine.exec(['timeout', '10', ...run])
    return [key, { exit: exit ?? 255, stdout, stderr }] as const
  })
  return new Map(await Promise.all(results))
}

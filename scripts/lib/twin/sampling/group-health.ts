/** Whether every group of a lab is healthy, asked on the machines themselves. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Group } from '../../../../renderers/renderer.ts'
import { pick } from '../../deployment/groups/groups.ts'
import { fault, type Answered } from '../../deployment/host/probe-fault.ts'
import type { Machine } from '../machines/machine.ts'

type Asked = Pick<Machine, 'name' | 'on' | 'exec'>

/** The groups that are not healthy, each with all that is wrong. */
async function unwellIn(
  groups: readonly Group[],
  machine: (host: string) => Asked,
): Promise<readonly { readonly group: Group; readonly faults: readonly string[] }[]> {
  const hosts = [...new Set(groups.flatMap(({ members }) => members.map(({ host }) => host)))]
  const answers = new Map(
    await Promise.all(hosts.map(async (host) => [host, await answersOf(groups, machine(host))] as const)),
  )
  return groups.flatMap((group) => {
    const members = group.members.flatMap(({ host, up }) =>
      up.flatMap((probe) => fault(probe, answers.get(host)?.get(probe.run.join('\n')) ?? nothing) ?? []),
    )
    const split = group.agree.flatMap((agreement) => {
      const key = agreement.run.join('\n')
      const picks = group.members.map(({ host }) => pick(agreement, answers.get(host)?.get(key) ?? nothing))
      const well =
        agreement.across === 'one'
          ? picks.filter((picked) => picked !== '').length === 1
          : picks.every((picked) => picked !== '' && picked === picks[0])
      return well ? [] : [`${agreement.title}: ${picks.join(', ')}`]
    })
    const faults = [...members, ...split]
    return faults.length === 0 ? [] : [{ group, faults }]
  })
}

/** Waits until all are healthy at the same look; what was not well at the last one, or null. */
export async function untilHealthy(
  groups: readonly Group[],
  machine: (host: string) => Asked,
  ms: number,
): Promise<string | null> {
  const until = performance.now() + ms
  for (;;) {
    const unwell = await unwellIn(groups, machine)
    const [first] = unwell
    if (first === undefined) return null
    if (performance.now() > until) return unwell.flatMap(({ faults }) => faults).join('; ')
    // To ask all of them again and again would take the processor from the machines that are waited for.
    do await sleep(250)
    while (performance.now() <= until && (await unwellIn([first.group], machine)).length > 0)
  }
}

const nothing: Answered = { exit: 255, stdout: '', stderr: 'the machine is off' }

async function answersOf(groups: readonly Group[], machine: Asked): Promise<ReadonlyMap<string, Answered>> {
  const own = groups.flatMap((group) => {
    const mine = group.members.filter(({ host }) => host === machine.name)
    return mine.flatMap(({ up }) => [...up.map(({ run }) => run), ...group.agree.map(({ run }) => run)])
  })
  const runs = new Map(own.map((run) => [run.join('\n'), run]))
  const answers = [...runs].map(async ([key, run]) => {
    if (!machine.on) return [key, nothing] as const
    const { exit, stdout, stderr } = await machine.exec(['timeout', '10', ...run])
    return [key, { exit: exit ?? 255, stdout, stderr }] as const
  })
  return new Map(await Promise.all(answers))
}

/** What units do after a step is over that was watched for a shorter time than on real hosts: the rest of it, while the rollout goes on. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Event } from '../../deployment/event.ts'
import { stableSeconds } from '../../rollout/duration.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { Machine } from '../machines/machine.ts'

export interface Aftercare {
  /** Is to be told of everything that happens. */
  hear(event: Event): void
  /** Resolves once the units of these steps were watched for long enough: what was not well, in sentences. */
  found(steps: readonly number[]): Promise<readonly string[]>
}

interface Told {
  readonly step: number
  readonly host: string
  readonly unit: string
  readonly at: number
  /** Its state when the step was found to be well. */
  readonly was: Promise<string>
}

const reads: readonly string[] = ['start', 'reload', 'restart']

export function aftercareOf(machine: (host: string) => Pick<Machine, 'exec'>): Aftercare {
  let steps = new Map<number, Step>()
  /** By host and unit, what was last said to it. */
  const told = new Map<string, Told>()
  /** By host, when a step last did something there. */
  const touched = new Map<string, number>()
  const state = async (host: string, unit: string) => {
    const { stdout } = await machine(host).exec(['systemctl', 'show', '--property=ActiveState,InvocationID,Type', unit])
    return stdout.trim().split('\n').toSorted().join(' ')
  }
  const noted = ({ id, writes }: Step) => {
    const at = Date.now()
    for (const { host, acts } of writes) {
      for (const act of acts) {
        if (!('unit' in act) || !reads.includes(act.do)) continue
        const was = state(host, act.unit).catch(() => '')
        told.set(`${host} ${act.unit}`, { step: id, host, unit: act.unit, at, was })
      }
    }
  }
  return {
    hear(event) {
      if (event.kind === 'planned') steps = new Map(event.rollout.waves.flat().map((step) => [step.id, step]))
      if (event.kind !== 'phase' || event.takingBack) return
      if (event.phase === 'activated') for (const host of event.hosts) touched.set(host, Date.now())
      if (event.phase !== 'probed') return
      for (const id of [event.step, ...(event.also ?? [])]) {
        const step = steps.get(id)
        if (step !== undefined) noted(step)
      }
    },
    async found(shortened) {
      const all = [...told.values()].filter(({ step }) => shortened.includes(step))
      const found = all.map(async ({ step, host, unit, at, was }) => {
        await sleep(Math.max(0, at + stableSeconds * 1000 - Date.now()))
        const [before, now] = [await was, await state(host, unit)]
        if (before === now || before.includes('Type=oneshot')) return []
        const isUp = now.includes('ActiveState=active')
        // A later step on the host may have had it started anew, by way of another unit.
        if (isUp && (touched.get(host) ?? 0) > at) return []
        const since = `within ${stableSeconds} s of step ${step}, which had found it well`
        return [`${unit} on ${host} ${isUp ? 'ended and was started anew' : 'did not stay up'} ${since}`]
      })
      return (await Promise.all(found)).flat()
    },
  }
}

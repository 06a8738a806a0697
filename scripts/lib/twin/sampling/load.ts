/** Whether this machine had too much to do for what a rehearsal measures: a twin's daemons share its processors with everything else that runs. */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { floorSeconds } from '../report.ts'
import type { Twin } from '../twin.ts'

export interface Load {
  /** What had to wait, in a sentence; null where nothing waited long enough to be taken for an interruption. */
  whatWaited(twin: Pick<Twin, 'machine'>, nodes: readonly string[]): Promise<string | null>
  stop(): void
}

/** corosync runs before all others, and says itself when it did not: then its token is lost, whatever was changed. */
const skipped = /not scheduled.* for ([\d.]+) ms \(threshold is ([\d.]+) ms\)/g

/** Begins to watch how late this process itself gets its turn. */
export function watchLoad(): Load {
  const delay = monitorEventLoopDelay({ resolution: 20 })
  delay.enable()
  return {
    async whatWaited(twin, nodes) {
      const asked = nodes.filter((node) => twin.machine(node).on)
      const said = await Promise.all(
        asked.map(async (node) => {
          const words = ['journalctl', '--unit=corosync', '--output=cat', '--no-pager', '--grep=not scheduled']
          const { stdout } = await twin.machine(node).exec(words)
          return [node, longestSkip(stdout)] as const
        }),
      )
      const [node, skip] = said.toSorted(([, a], [, b]) => (b?.ms ?? 0) - (a?.ms ?? 0))[0] ?? ['', null]
      if (skip !== null) {
        const [waited, allowed] = [skip.ms, skip.threshold].map((ms) => (ms / 1000).toFixed(1))
        return `corosync on ${node} got no processor for ${waited} s, and its token allows ${allowed} s`
      }
      const late = delay.max / 1e9
      return late < floorSeconds ? null : `programs waited up to ${late.toFixed(1)} s for a processor`
    },
    stop: () => void delay.disable(),
  }
}

/** Of what corosync wrote; null where it always had its turn. */
export function longestSkip(journal: string): { readonly ms: number; readonly threshold: number } | null {
  const all = [...journal.matchAll(skipped)].map(([, ms, threshold]) => ({
    ms: Number(ms),
    threshold: Number(threshold),
  }))
  return all.toSorted((a, b) => b.ms - a.ms)[0] ?? null
}

/** What was found on such a machine, with that in front: it says nothing against the change, and nothing for it. */
export function excused(found: readonly string[], waited: string | null | undefined): readonly string[] {
  if (waited == null || found.length === 0) return found
  const first = `this machine was too busy to tell, which is not the change's fault: ${waited}. Rehearse again with less running beside it, or on more processors`
  return [first, ...found.map((sentence) => `perhaps only for that reason: ${sentence}`)]
}

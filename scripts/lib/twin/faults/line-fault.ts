/** The line between two nodes breaks while both reach everybody else, as it happens between two providers. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Twin } from '../twin.ts'

/** line-cut: packets vanish. line-refused: a router on the way refuses them. line-flapping: they vanish again and again. */
export const lineFaults = ['line-cut', 'line-flapping', 'line-refused'] as const

export type LineFault = (typeof lineFaults)[number]

export function ofLine(name: string): name is LineFault {
  return lineFaults.some((each) => each === name)
}

/** Longer than a node goes on without a quorum before it is reset. Milliseconds. */
const brokenMs = 120_000
/** How long a line that flaps is broken, and then whole, each time. Milliseconds. */
const flapMs = 20_000

/** `ends`: the two nodes. Afterwards the line is whole, also where something failed meanwhile. */
export async function breakLine(twin: Pick<Twin, 'line'>, name: LineFault, ends: readonly [string, string]) {
  const state = name === 'line-refused' ? 'refused' : 'silent'
  const once = name === 'line-flapping' ? flapMs : brokenMs
  for (let past = 0; past < brokenMs; past += 2 * once) {
    if (past > 0) await sleep(once)
    await twin.line(ends, 'whole', state)
    await sleep(once)
    await twin.line(ends, state, 'whole')
  }
}

/**
 * The ends of the line that "pve1-pve2" names; null where it does not name two nodes. Names have hyphens themselves: where that leaves a choice, it
 * names none.
 */
export function endsIn(text: string, nodes: readonly string[]): readonly [string, string] | null {
  const found = nodes.flatMap((one): readonly (readonly [string, string])[] => {
    const other = text.slice(one.length + 1)
    return text.startsWith(`${one}-`) && other !== one && nodes.includes(other) ? [[one, other]] : []
  })
  return found.length === 1 ? (found[0] ?? null) : null
}

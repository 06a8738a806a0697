/** All places in the lab where what failures cost can be fixed. */
import type { Finding } from '../../../renderers/renderer.ts'
import type { Problem } from '../definition/problem.ts'
import type { Aftermath } from './aftermath.ts'

export interface Fixes {
  /** Single points of failure. */
  readonly fixes: readonly Problem[]
  /** Why guests of a dead node are not started elsewhere, or perhaps not; of one node at a time. */
  readonly strays: readonly Problem[]
  /** Why a node loses the quorum when the line to another one breaks. */
  readonly lines: readonly Problem[]
}

/** Each once, however many failures it would fix. `located`: a finding on its line. */
export function fixesOf(all: readonly Aftermath[], located: (finding: Finding) => Problem): Fixes {
  const alone = all.filter(({ kind }) => kind !== 'two-nodes' && kind !== 'line')
  const broken = all.filter(({ kind }) => kind === 'line')
  const strays = alone.flatMap(({ restarts }) => restarts.flatMap(({ fix }) => fix ?? []))
  const once = (findings: readonly Finding[]) => {
    const problems = findings.map(located)
    return [...new Map(problems.map((one) => [`${one.file}:${one.line} ${one.message}`, one])).values()]
  }
  return {
    fixes: once(alone.flatMap(({ fixes }) => fixes)),
    strays: once(strays),
    lines: once(broken.flatMap(({ fixes }) => fixes)),
  }
}

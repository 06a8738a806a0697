/** Steps that have to keep their order. Those of different strands have nothing to do with each other, whatever wave they are in. */
import { alone, type Claims, joins } from '../safety/claims.ts'
import { connected } from '../connected.ts'
import { grouped } from '../grouped.ts'
import type { Rollout, Step } from '../rollout.ts'

/** The waves of one strand, in order. */
export type Strand = Rollout['waves']

/**
 * Puts steps into one strand that clash, that ask for the same group whether it is healthy, or that are connected so over others. `claims`: of every step, in
 * the order of the waves.
 */
export function strandsOf(waves: Rollout['waves'], claims: readonly Claims[]): readonly Strand[] {
  const steps = waves.flat()
  const first = connected(steps, [...clashing(steps, claims), ...askingTheSame(steps), ...onOneHost(steps)])
  const byStrand = grouped(
    waves.flatMap((wave) => wave.map((step) => ({ wave, step }))),
    ({ step }) => first(step),
  )
  return [...byStrand.values()].map((own) =>
    [...grouped(own, ({ wave }) => wave).values()].map((wave) => wave.map(({ step }) => step)),
  )
}

/** By what is claimed: all who claim it, where two of them cannot go together, or are one thing. */
function clashing(steps: readonly Step[], claims: readonly Claims[]): readonly (readonly Step[])[] {
  const all = steps.flatMap((step, index) =>
    [...(claims[index] ?? [])].map(([key, company]) => ({ step, key, company })),
  )
  const byKey = [...grouped(all, ({ key }) => key).values()]
  const isClash = (own: Readonly<typeof all>) =>
    new Set(own.map(({ company }) => company)).size > 1 || own[0]?.company === alone || own[0]?.company === joins
  return byKey.filter(isClash).map((own) => own.map(({ step }) => step))
}

function onOneHost(steps: readonly Step[]): readonly (readonly Step[])[] {
  const written = steps.flatMap((step) => step.writes.map(({ host }) => ({ step, host })))
  return [...grouped(written, ({ host }) => host).values()].map((own) => own.map(({ step }) => step))
}

function askingTheSame(steps: readonly Step[]): readonly (readonly Step[])[] {
  const asked = steps.flatMap((step) => [...new Set([...step.gate, ...step.whole])].map((group) => ({ step, group })))
  return [...grouped(asked, ({ group }) => group).values()].map((own) => own.map(({ step }) => step))
}

/** Compares the risks that a change has for hosts at different commits. Pure. */
import type { BaseRevisionComparison } from '../bundle/revisions/compare-with-base.ts'
import type { RisksFromOtherCommit } from '../bundle/revisions/undeployed-base.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { planRolloutAndListChangeEffects } from './plan-with-effects.ts'

export type ChangeRisks = Omit<RisksFromOtherCommit, 'commit'>

export function listChangeRisks(sides: BaseRevisionComparison): ChangeRisks {
  const { result, effects } = planRolloutAndListChangeEffects(sides)
  return {
    refusals: result.kind === 'refused' ? unique(result.refusals.map(({ why }) => why)) : [],
    effects: effects
      .filter(({ severity }) => severity !== 'info')
      .map(({ severity, action, subject, noun, detail }) => ({ severity, action, subject, noun, detail })),
  }
}

/** Returns the risks that `known` lacks, or null if there are none. */
export function findOtherRisks(risks: ChangeRisks, known: ChangeRisks): ChangeRisks | null {
  const details = new Set(known.effects.map(({ detail }) => detail))
  const refusals = risks.refusals.filter((why) => !known.refusals.includes(why))
  const effects = risks.effects.filter(({ detail }) => !details.has(detail))
  return refusals.length + effects.length === 0 ? null : { refusals, effects }
}

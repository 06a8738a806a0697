/**
 * Predicts the refusals that follow from two versions of the lab. Each rule is the deployment's own, and gets its facts
 * from the old lab instead of the hosts. The hosts may be in another state, so a prediction never fails the review. Pure.
 */
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { isAccessEffect } from '../../../../renderers/shared/model/lab-effect.ts'
import { planWithEffects, type PlanWithEffects } from '../../analysis/plan-with-effects.ts'
import type { BaseRevisionComparison } from '../../bundle/revisions/compare-with-base.ts'
import { predictApplicationRefusals } from './applications.ts'
import { predictClusterRefusals } from './cluster.ts'
import { indexDeployedGuests } from './deployed-guests.ts'
import { predictDestructionRefusals } from './destructions.ts'
import { predictGuestRefusals } from './guests.ts'
import { predictMoveRefusals } from './moves.ts'
import { describePrediction, type PlannedChange, type Prediction } from './prediction.ts'

const predictors = [
  predictClusterRefusals,
  predictGuestRefusals,
  predictMoveRefusals,
  predictDestructionRefusals,
  predictApplicationRefusals,
]

/** The predicted refusals come first among the effects, and take the place of what they prevent. */
export function planForReview(sides: Omit<BaseRevisionComparison, 'base'>): PlanWithEffects {
  const plan = planWithEffects(sides)
  const { result, effects } = plan
  if (result.kind === 'refused') return plan

  const change: PlannedChange = { ...sides, rollout: result.rollout, effects, deployed: indexDeployedGuests(sides) }
  const predictions = predictors.flatMap((predict) => predict(change))
  const certain = predictions.filter(({ isUncertain }) => isUncertain !== true)
  const possible = predictions.filter(({ isUncertain }) => isUncertain === true)

  const remaining = effects.filter((effect) => !certain.some((prediction) => prevents(prediction, effect)))
  const isRisk = ({ severity }: LabEffect) => severity !== 'info'
  const ordered = [
    ...certain.map(describePrediction),
    ...remaining.filter(isRisk),
    ...possible.map(describePrediction),
    ...remaining.filter((effect) => !isRisk(effect)),
  ]
  return { ...plan, effects: ordered }
}

function prevents({ subject, noun, replaces = [] }: Prediction, effect: LabEffect): boolean {
  if (effect.subject !== subject || effect.noun !== noun || isAccessEffect(effect)) return false
  return effect.severity === 'info' || replaces === 'all' || replaces.includes(effect.kind)
}

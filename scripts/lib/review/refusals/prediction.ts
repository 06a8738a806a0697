/** A refusal that the review expects, and its wording as an effect. Pure. */
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { possibleRefusalKind, refusalKindPrefix } from '../../../../renderers/shared/model/lab-effect.ts'
import type { BaseRevisionComparison } from '../../bundle/revisions/compare-with-base.ts'
import type { FailureError } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { hideAssumedNames, type DeployedGuests } from './deployed-guests.ts'

export interface PlannedChange extends Omit<BaseRevisionComparison, 'base'> {
  readonly rollout: Rollout
  readonly effects: readonly LabEffect[]
  readonly deployed: DeployedGuests
}

export interface Prediction extends Pick<LabEffect, 'subject' | 'noun'> {
  /** What the deployment throws. */
  readonly error: FailureError
  /** What it cannot do to the subject, such as "destroy". */
  readonly verb: string
  /** What may have been done outside the lab, so that the deployment accepts the change. */
  readonly unless?: string | undefined
  /** Set if the lab gives no reason to think that `unless` is false. */
  readonly isUncertain?: boolean
  /** The kinds of the subject's effects that promise the refused action. Its effects of severity "info" always do. */
  readonly replaces?: readonly string[] | 'all'
  /** A further sentence. */
  readonly remark?: string | undefined
}

export function describePrediction(prediction: Prediction): LabEffect {
  const { error, verb, subject, noun, unless, isUncertain = false, remark } = prediction
  const { code, what, next } = error.failure

  const verdict = `The deployment ${isUncertain ? 'is' : 'will be'} refused${unless === undefined ? '' : ` unless ${unless}`}`
  // In an effect, "run:" would make a command of everything that follows.
  const advice = next.replace('; then deploy again', '').replace(' and deploy again', '').replaceAll('run: ', 'run ')
  const sentences = [`${verdict}: ${what}.`, `Fix: ${advice}.`, ...(remark === undefined ? [] : [remark])]
  return {
    kind: isUncertain ? possibleRefusalKind : `${refusalKindPrefix}${code}`,
    severity: 'notice',
    undoable: true,
    action: `${isUncertain ? 'May be unable to' : 'Cannot'} ${verb}`,
    subject,
    noun,
    detail: hideAssumedNames(sentences.join(' ')),
  }
}

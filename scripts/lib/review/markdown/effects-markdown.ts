/** Lists the effects of a change at the top of the pull request comment. */
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { isAccessEffect, splitEffectCommand } from '../../../../renderers/shared/model/lab-effect.ts'
import { selectActualEffects } from '../actual-effects.ts'
import { describeLabChangeEffect, isUpdate, limitEffects, mergeSimilarEffects, omitHeadline } from '../headline.ts'
import type { ReviewData } from '../review-data.ts'
import { formatReviewVerdict } from '../verdict.ts'
import { truncatedSpan, trustedMarkdown } from './markdown.ts'
import { countWithinLimit, truncationNote } from './size-limits.ts'

/** Always visible, so there are few enough for a phone. Effects on access do not count. */
const maxEffects = 8
/** What a comment can hold besides its heading and the list of files. */
const maxChars = 45_000

export function effectsSection(review: ReviewData, artifactHint: string): string {
  const { plan, changes } = review
  const all = plan?.kind === 'rollout' ? selectActualEffects(plan.effects ?? [], plan.rollout) : []
  // Ports have their own section.
  const effects = mergeSimilarEffects(
    all.filter((effect) => changes?.reach === undefined || !effect.kind.startsWith('port-') || isAccessEffect(effect)),
  )

  const verdict = formatReviewVerdict(review)
  const wanted = limitEffects(effects, maxEffects).map((effect) => formatEffect(omitHeadline(effect, verdict)))
  const lines = wanted.slice(0, countWithinLimit(wanted, maxChars, 1))
  const more = effects.length - lines.length
  if (lines.length < wanted.length)
    lines.push('- ⚠️ **More access changes than a comment can hold.** Split this change.')
  if (more > 0) lines.push(`- ${truncationNote(more, 'effect', artifactHint)}`)
  return lines.join('\n')
}

function formatEffect(effect: LabEffect): string {
  const maxLineChars = isUpdate(effect) ? 1000 : 450
  const { text, command } = splitEffectCommand(describeLabChangeEffect(effect))
  const sentences = trustedMarkdown(text, isAccessEffect(effect) ? maxChars : maxLineChars)
  const note = effect.note === undefined ? '' : `<br>${trustedMarkdown(effect.note, maxLineChars)}`
  const line = `- ${effect.severity === 'info' ? '' : '⚠️ '}${sentences}${note}`
  return command === null ? line : `${line} ${truncatedSpan(command, 200)}`
}

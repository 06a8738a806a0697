/** The headline and the effects of a change, for a terminal. */
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { harmless } from '../../definition/shown.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { describeEffect, formatHeadline } from '../headline.ts'

const maxLines = 20

/** Empty if there is no effect. */
export function effectsText(effects: readonly LabEffect[], rollout: Rollout): string {
  if (effects.length === 0) return ''
  const lines = effects
    .slice(0, maxLines)
    .map((effect) => `  ${effect.severity === 'info' ? '-' : '!'} ${harmless(describeEffect(effect))}`)
  const more = effects.length > maxLines ? [`  … and ${effects.length - maxLines} more: --json has all`] : []
  return [formatHeadline(effects, rollout), ...lines, ...more, '', ''].join('\n')
}

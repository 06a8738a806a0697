/** Explains why a rollout is refused, for a terminal. */
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import { acceptAllOutagesHint } from '../../rollout/refusals.ts'
import type { RolloutPlanRefusal } from '../../rollout/rollout.ts'
import { formatHostList } from '../rollout-rows.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { noPaint, type Paint } from './paint.ts'

/** A reason that applies to several hosts is shown once. Ends with a newline. */
export function formatRolloutRefusals(refusals: readonly RolloutPlanRefusal[], paint: Paint = noPaint): string {
  const groups = new Map<string, readonly RolloutPlanRefusal[]>()
  for (const refusal of refusals) {
    const key = JSON.stringify([refusal.service, refusal.part, refusal.group])
    groups.set(key, [...(groups.get(key) ?? []), refusal])
  }
  const combinedHint = acceptAllOutagesHint(refusals)
  const last = combinedHint === null ? [] : [`${sanitizeForDisplay(combinedHint)}\n`]
  return [...[...groups.values()].map((group) => formatRefusalGroup(group, paint)), ...last].join('\n')
}

function formatRefusalGroup(refusals: readonly RolloutPlanRefusal[], paint: Paint): string {
  const [first, ...others] = refusals
  if (first === undefined) return ''
  const hosts = unique(others.map((refusal) => refusal.host)).filter((host) => host !== first.host)
  const also = hosts.length > 0 ? [`  the same applies to ${formatHostList(hosts)}, in any order`] : []
  const [firstRemedy, ...otherRemedies] = first.waysOut.map((text) => sanitizeForDisplay(text))
  const lines = [
    paint('red', `not safe: ${sanitizeForDisplay(first.why)}`),
    ...also,
    `  fix: ${firstRemedy ?? 'none is known'}`,
    ...otherRemedies.map((text) => `   or: ${text}`),
  ]
  return `${lines.join('\n')}\n`
}

/** What `quorate plan --json` prints: the rollout, and the cells in which something is to be done; or why there is none. */
import type { LabEffect, PerHost } from '../../../renderers/renderer.ts'
import { sortedKeys } from '../bundle/canonical.ts'
import type { Bundle, Rendering } from '../bundle/rendering.ts'
import { apart } from '../rollout/ordering/apart.ts'
import { together } from '../rollout/steps/joint.ts'
import type { Planned } from '../rollout/plan.ts'

/** `before`, `after`: what was planned between. */
export function rolloutDocument(
  result: Planned,
  before: PerHost<Bundle>,
  after: Rendering,
  effects?: readonly LabEffect[],
) {
  if (result.kind === 'refused') return sortedKeys({ format: 1, ...result })
  const { kind, rollout, strands } = result
  const written = new Set(rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const cells = Object.entries(apart(before, after, strands)).filter(([, hosts]) =>
    hosts.some((host) => written.has(host)),
  )
  const more = { cells: Object.fromEntries(cells), together: together(rollout) }
  return sortedKeys({ format: 1, kind, rollout, ...more, ...(effects === undefined ? {} : { effects }) })
}

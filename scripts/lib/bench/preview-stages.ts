/**
 * Times the stages of a preview: checking and rendering both revisions, comparing them, building the diff and planning.
 */
import type { Renderer } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import { buildLineDiffsForFileChanges } from '../bundle/diff.ts'
import { renderLab } from '../bundle/render.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { planRollout } from '../rollout/plan.ts'

/** Milliseconds per stage, for both revisions together. */
export type PreviewStageTimes = Readonly<Record<'check' | 'render' | 'compare' | 'diff' | 'plan', number>>

/** Runs every stage of a preview once. `now` is a monotonic clock in milliseconds. */
export function measurePreviewStages(
  revisions: readonly [before: readonly LabSourceFile[], after: readonly LabSourceFile[]],
  renderers: readonly Renderer[],
  now: () => number,
): PreviewStageTimes {
  const spent = { check: 0, render: 0, compare: 0, diff: 0, plan: 0 }
  const measure = <T>(stage: keyof PreviewStageTimes, work: () => T): T => {
    const start = now()
    const result = work()
    spent[stage] += now() - start
    return result
  }
  const [before, after] = revisions.map((sources): LabRendering => {
    const { lab, problems, secrets } = measure('check', () => parseAndValidateLab(sources, 'lab', renderers))
    if (lab === null) throw new Error(`the lab has errors: ${problems[0]?.file}: ${problems[0]?.message}`)
    return measure('render', () => renderLab(lab, renderers, secrets.fingerprints).rendering)
  }) as [LabRendering, LabRendering]
  const changes = measure('compare', () => listRenderedFileChanges(before, after))
  measure('diff', () => buildLineDiffsForFileChanges(before, after, changes))
  const result = measure('plan', () => planRollout(before, after, changes, renderers, { last: [] }))
  if (result.kind !== 'rollout') throw new Error(`no rollout can be planned: ${result.refusals[0]?.why}`)
  return spent
}

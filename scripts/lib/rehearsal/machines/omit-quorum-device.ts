/** Adapts a rendering for a rehearsal, which has no quorum device and must never contact the real one. Pure. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Renderer } from '../../../../renderers/renderer.ts'
import { renderServiceAgain } from './render-service-again.ts'

/** Renders the cluster service again without its quorum device. Other renderings are returned unchanged. */
export function omitQuorumDevice(rendering: LabRendering, renderers: readonly Renderer[]): LabRendering {
  const { quorumDevice: _, ...rest } = rendering
  return renderers.reduce<LabRendering>(
    (result, renderer) =>
      renderServiceAgain(result, renderer, (settings) => renderer.withoutQuorumDevice?.(settings) ?? null),
    rest,
  )
}

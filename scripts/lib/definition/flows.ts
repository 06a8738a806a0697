import type { Lab } from '../../../renderers/shared/model/lab.ts'
import type { Renderer } from '../../../renderers/renderer.ts'

/** The lab with all that its services say of who has to reach whom. To be asked of a lab without mistakes only. */
export function withFlows(lab: Lab, renderers: readonly Renderer[]): Lab {
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  return { ...lab, flows: running.flatMap((renderer) => renderer.flows?.(lab) ?? []) }
}

import type { Lab } from '../../../renderers/shared/model/lab.ts'
import type { Renderer } from '../../../renderers/renderer.ts'

/** Returns the lab with the network flows that its services declare. The lab must have no errors. */
export function addServiceNetworkFlowsToLab(lab: Lab, renderers: readonly Renderer[]): Lab {
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  return { ...lab, flows: running.flatMap((renderer) => renderer.flows?.(lab) ?? []) }
}

import type { Lab } from '../../../renderers/shared/model/lab.ts'
import type { Renderer } from '../../../renderers/renderer.ts'
import { sortKeysDeep } from './sort-keys.ts'

/** Returns the lab with the network flows that its services declare, and the guests' order if they need it. The lab must have no errors. */
export function addServiceNetworkFlowsToLab(lab: Lab, renderers: readonly Renderer[]): Lab {
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  const flows = running.flatMap((renderer) => renderer.flows?.(lab) ?? [])
  if (!running.some(({ needsGuestOrder }) => needsGuestOrder)) return { ...lab, flows }
  return { ...lab, flows, guestOrder: renderers.flatMap((renderer) => renderer.guestOrder?.(sortKeysDeep(lab)) ?? []) }
}

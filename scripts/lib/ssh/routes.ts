/** The addresses and ports at which hosts are reached while a deployment changes them. */
import type { PerHost } from '../../../renderers/renderer.ts'
import type { LabRendering, SshRoute } from '../bundle/rendering.ts'
import { intersectOrSubtractSshEndpoints, listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { unique } from '../../../renderers/shared/collections.ts'

/** An SSH route with an explicit order in which to try its endpoints. */
export interface OrderedSshRoute extends SshRoute {
  /** Defaults to the route's own endpoints. */
  readonly endpoints?: readonly SshEndpoint[]
  /** Multiplies every time limit of the connection and of the scripts that it runs. Defaults to 1. */
  readonly timeoutFactor?: number
}

/**
 * Merges the target's routes with the previous ones. Endpoints in both are tried first, then the old ones, which work
 * until the host is changed, then the new ones.
 */
export function mergeOldAndNewSshRoutes(target: LabRendering, previous: PerHost<SshRoute>): PerHost<OrderedSshRoute> {
  const routes = Object.values(target.hosts).map(
    ({ host, way }) => [host, addTimeoutFactor(target, host, mergeRoute(way, previous[host]))] as const,
  )
  return Object.fromEntries(routes)
}

export function addTimeoutFactor(target: LabRendering, host: string, route: OrderedSshRoute): OrderedSshRoute {
  const factor = timeoutFactor(target, host)
  return factor === 1 ? route : { ...route, timeoutFactor: factor }
}

function mergeRoute(route: SshRoute, previous: SshRoute | undefined): OrderedSshRoute {
  if (previous === undefined || route.noLogin === true) return route
  const [next, old] = [listSshRouteEndpoints(route), listSshRouteEndpoints(previous)]
  const endpoints = [
    ...intersectOrSubtractSshEndpoints(next, 'intersect', old),
    ...intersectOrSubtractSshEndpoints(old, 'subtract', next),
    ...intersectOrSubtractSshEndpoints(next, 'subtract', old),
  ]
  // A host that is now a node is reached directly, even if it was a guest before.
  const via = route.via.length === 0 ? [] : unique([...route.via, ...previous.via])
  const previousIndirect =
    previous.indirect === undefined || via.length === 0
      ? {}
      : { indirect: { ...previous.indirect, addresses: previous.addresses } }
  return { ...previousIndirect, ...route, via, endpoints }
}

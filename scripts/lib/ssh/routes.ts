/** The addresses and ports at which hosts are reached while a deployment changes them. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { listGuestVmids } from '../bundle/guests/guest-vmids.ts'
import type { LabRendering, SshRoute } from '../bundle/rendering.ts'
import { intersectOrSubtractSshEndpoints, listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import type { JumpPool } from './jump-pool.ts'
import { unique, mapValues } from '../../../renderers/shared/collections.ts'

/** An SSH route with an explicit order in which to try its endpoints. */
export interface OrderedSshRoute extends SshRoute {
  /** Defaults to the route's own endpoints. */
  readonly endpoints?: readonly SshEndpoint[]
  /** Multiplies every time limit of the connection and of the scripts that it runs. Defaults to 1. */
  readonly timeoutFactor?: number
  /** Without it, a guest gets its own connection to its node. */
  readonly jumpPool?: JumpPool
  /** Set for a guest on Proxmox VE that has no `guest`, so that its node can say that it is stopped. */
  readonly vmid?: number
}

export function listOrderedEndpoints(route: OrderedSshRoute): readonly SshEndpoint[] {
  return route.endpoints ?? listSshRouteEndpoints(route)
}

/**
 * Merges the target's routes with the previous ones. Endpoints in both are tried first, then the old ones, which work
 * until the host is changed, then the new ones.
 */
export function mergeSshRoutes(target: LabRendering, previous: PerHost<SshRoute>): PerHost<OrderedSshRoute> {
  const vmids = listGuestVmids(target)
  return mapValues(target.hosts, ({ host, way }) => {
    const route = addTimeoutFactor(target, host, mergeRoute(way, previous[host]))
    const vmid = way.guest === undefined ? vmids.get(host) : undefined
    return vmid === undefined ? route : { ...route, vmid }
  })
}

export function addTimeoutFactor(target: LabRendering, host: string, route: OrderedSshRoute): OrderedSshRoute {
  const factor = timeoutFactor(target, host)
  return factor === 1 ? route : { ...route, timeoutFactor: factor }
}

function mergeRoute(route: SshRoute, previous: SshRoute | undefined): OrderedSshRoute {
  if (previous === undefined || route.noLogin === true) return route
  const next = listSshRouteEndpoints(route)
  const old = listSshRouteEndpoints(previous)
  const endpoints = [
    ...intersectOrSubtractSshEndpoints(next, 'intersect', old),
    ...intersectOrSubtractSshEndpoints(old, 'subtract', next),
    ...intersectOrSubtractSshEndpoints(next, 'subtract', old),
  ]
  // A host that is now a node is reached directly, even if it was a guest before.
  const via = route.via.length === 0 ? [] : unique([...route.via, ...previous.via])
  if (previous.indirect === undefined || via.length === 0) return { ...route, via, endpoints }
  return { indirect: { ...previous.indirect, addresses: previous.addresses }, ...route, via, endpoints }
}

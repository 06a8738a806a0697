/** The lab's proxies, and which of their servers worked before a run. */
import type { BackendQuery, ProxyBackend } from '../../../../renderers/renderer.ts'
import { getOwn } from '../../../../renderers/shared/collections.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { isStepConfirmed, type RolloutState } from '../../engine/step/rollout-state.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { writtenHosts } from '../../rollout/rollout.ts'
import { findBackendQuery, queryCheckedProxy } from '../health/backends.ts'

/** One host's instance of a proxy. */
interface ProxyInstance {
  readonly service: string
  readonly host: string
  /** Null if the host does not have the service yet. */
  readonly before: BackendQuery | null
  /** Null if the lab removes the service from the host. */
  readonly after: BackendQuery | null
}

export interface ProxyBaseline extends ProxyInstance {
  readonly working: readonly WorkingBackend[]
}

export interface WorkingBackend extends ProxyBackend {
  /** The address and port of each server that worked. */
  readonly up: readonly string[]
}

export function readProxyBaselines(run: DeploymentRun, state: RolloutState): Promise<readonly ProxyBaseline[]> {
  return mapConcurrently(listInstances(run, state), async (proxy) => ({
    ...proxy,
    working: proxy.before === null ? [] : await listWorkingBackends(run, proxy.host, proxy.before),
  }))
}

function listInstances({ renderers }: DeploymentRun, { facts, target }: RolloutState): readonly ProxyInstance[] {
  const instances: ProxyInstance[] = []
  for (const renderer of renderers.filter((each) => each.backendQuery !== undefined)) {
    for (const [host, { manifest }] of facts) {
      const before = findBackendQuery(renderer, manifest)
      const after = findBackendQuery(renderer, target.hosts[host])
      if (before !== null || after !== null) instances.push({ service: renderer.service, host, before, after })
    }
  }
  return instances
}

/** A proxy that does not answer has nothing that is known to work. */
async function listWorkingBackends(run: DeploymentRun, host: string, query: BackendQuery): Promise<WorkingBackend[]> {
  const { backends } = await queryCheckedProxy(run, host, query)
  return query.backends.flatMap((backend) => {
    const servers = backends.get(backend.name)?.servers.filter(({ state }) => state === 'up') ?? []
    const up = servers.map(({ name }) => getOwn(backend.servers, name) ?? '')
    return up.length === 0 ? [] : { ...backend, up }
  })
}

/** The host has its old settings unless a step of the service remains applied there. */
export function findCurrentQuery(
  state: RolloutState,
  { service, host, before, after }: ProxyInstance,
): BackendQuery | null {
  const steps = state.rollout.waves.flat().filter((step) => step.service === service && isStepConfirmed(state, step))
  return steps.flatMap(writtenHosts).includes(host) ? after : before
}

/** A backend that was renamed receives the same requests. */
export function isSameBackend(one: ProxyBackend, other: ProxyBackend): boolean {
  return one.name === other.name || one.routes.some((route) => other.routes.includes(route))
}

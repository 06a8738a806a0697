/** Finds the backends of proxies that had a working server before a run, and have none after it. */
import type { BackendQuery, ProxyBackend } from '../../../../renderers/renderer.ts'
import { getOwn, unique } from '../../../../renderers/shared/collections.ts'
import type { Breakage } from '../../engine/outcome.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { isStepConfirmed, type RolloutState } from '../../engine/step/rollout-state.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { writtenHosts } from '../../rollout/rollout.ts'
import {
  describeBackendFault,
  findBackendFault,
  findBackendQuery,
  queryCheckedProxy,
  queryProxy,
  type BackendFault,
} from '../health/backends.ts'
import { findLastingFaults, settleSeconds, type BaselineReader, type Moment } from './comparison.ts'
import { findHostAt, type RunScope } from './scope.ts'

/** One host's instance of a proxy. */
interface ProxyInstance {
  readonly service: string
  readonly host: string
  /** Null if the host does not have the service yet. */
  readonly before: BackendQuery | null
  /** Null if the lab removes the service from the host. */
  readonly after: BackendQuery | null
}

interface ProxyBaseline extends ProxyInstance {
  readonly working: readonly WorkingBackend[]
}

interface WorkingBackend extends ProxyBackend {
  /** The address and port of each server that worked. */
  readonly up: readonly string[]
}

interface InstanceFault extends BackendFault {
  readonly service: string
  readonly host: string
  readonly advice: string
}

export const watchBackends: BaselineReader = async (run, state, scope) => {
  const proxies = await mapConcurrently(listInstances(run, state), async (proxy) => ({
    ...proxy,
    working: proxy.before === null ? [] : await listWorkingBackends(run, proxy.host, proxy.before),
  }))

  // An instance that is new on its host must serve what the other instances have served.
  const baselines = proxies.map((proxy) => {
    if (proxy.before !== null) return proxy
    const peers = proxies.filter(({ service }) => service === proxy.service)
    return { ...proxy, working: peers.flatMap(({ working }) => working) }
  })

  return async (moment) => {
    const faults = await mapConcurrently(baselines, (proxy) => findInstanceFaults(moment, proxy, scope))
    const byBackend = Map.groupBy(faults.flat(), ({ service, name, state: health }) => `${service} ${name} ${health}`)
    return [...byBackend.values()].map(describeBrokenBackend)
  }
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

async function findInstanceFaults(moment: Moment, proxy: ProxyBaseline, scope: RunScope) {
  const { run, state, lastChangeAt } = moment
  const { service, host } = proxy
  const query = findCurrentQuery(state, proxy)
  const expected = listExpectedBackends(query?.backends ?? [], proxy.working, scope)
  if (query === null || expected.length === 0 || lastChangeAt === null) return []

  // An earlier result may be from before the change. The soak of the last step has usually taken longer than this.
  const staleMs = lastChangeAt + query.lagSeconds * 1000 - run.clock.now()
  if (staleMs > 0) await run.clock.sleep(staleMs)

  const isRestarted = (endpoint: string) => scope.restarted.has(findHostAt(scope, endpoint) ?? '')
  const faults = await findLastingFaults(moment, {
    awaited: `the backends of ${service} on ${host} to have a working server`,
    host,
    subjects: expected,
    seconds: ({ servers }) => settleSeconds[Object.values(servers).some(isRestarted) ? 'afterRestart' : 'usual'],
    async findFaults(backends) {
      const reading = await queryProxy(run.session, host, query)
      return backends.map((backend) => findBackendFault(backend, reading))
    },
  })
  return faults.map((fault): InstanceFault => ({ ...fault, service, host, advice: query.advice }))
}

/** The host has its old settings unless a step of the service remains applied there. */
function findCurrentQuery(state: RolloutState, { service, host, before, after }: ProxyInstance): BackendQuery | null {
  const steps = state.rollout.waves.flat().filter((step) => step.service === service && isStepConfirmed(state, step))
  return steps.flatMap(writtenHosts).includes(host) ? after : before
}

/**
 * A backend must work if it worked before, or if it now receives the requests of one that did. It need not if the lab
 * stops the servers that worked, and gives it no new one.
 */
function listExpectedBackends(current: readonly ProxyBackend[], working: readonly WorkingBackend[], scope: RunScope) {
  return current.filter(({ name, routes, servers }) => {
    const earlier = working.filter((each) => each.name === name || each.routes.some((route) => routes.includes(route)))
    const isKnown = (endpoint: string) => earlier.some((each) => Object.values(each.servers).includes(endpoint))
    const added = Object.values(servers).filter((endpoint) => !isKnown(endpoint))
    const candidates = [...earlier.flatMap(({ up }) => up), ...added]
    return earlier.length > 0 && candidates.some((endpoint) => !scope.stopped.has(findHostAt(scope, endpoint) ?? ''))
  })
}

/** `faults` has one backend's fault on each host. */
function describeBrokenBackend(faults: readonly InstanceFault[]): Breakage {
  const { service, name, state, advice } = faults[0]!
  const hosts = faults.map(({ host }) => host).toSorted()
  const proxy = `${service} on ${abbreviateHostList(hosts)}`
  const reason = unique(faults.map((fault) => fault.reason)).join('; ')

  const what = describeBackendFault({ name, state, reason }, proxy)
  const next = state === 'down' ? advice : `check that ${proxy} is reachable and running, and read its journal`
  return { kind: 'backend', service, name, hosts, state, what, next }
}

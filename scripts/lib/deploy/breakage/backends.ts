/** Finds the backends of proxies that had a working server before a run, and have none after it. */
import type { BackendQuery, ProxyBackend } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { Breakage, DeployOutcome } from '../../engine/outcome.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  describeBackendFault,
  findBackendFault,
  findBackendQuery,
  queryCheckedProxy,
  queryProxy,
} from '../health/backends.ts'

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
  readonly working: readonly ProxyBackend[]
}

interface FinishedRun {
  readonly outcome: DeployOutcome
  readonly graceSeconds: number
  /** The time of the last change that may have affected a backend. */
  readonly lastChangeAt: number
}

interface BackendFault {
  readonly service: string
  readonly host: string
  readonly name: string
  readonly state: Breakage['state']
  readonly reason: string
  readonly advice: string
}

/** An instance that is new on its host must serve what the other instances have served. */
export async function readWorkingBackends(run: DeploymentRun, state: RolloutState): Promise<readonly ProxyBaseline[]> {
  const proxies = await mapConcurrently(listInstances(run, state), async (proxy) => ({
    ...proxy,
    working: proxy.before === null ? [] : await listWorkingBackends(run, proxy.host, proxy.before),
  }))

  return proxies.map((proxy) => {
    if (proxy.before !== null) return proxy
    const peers = proxies.filter(({ service }) => service === proxy.service)
    return { ...proxy, working: peers.flatMap(({ working }) => working) }
  })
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

/** Waits only if the proxy has just been reloaded. A proxy that does not answer has nothing that is known to work. */
async function listWorkingBackends(run: DeploymentRun, host: string, query: BackendQuery) {
  const reading = await queryCheckedProxy(run, host, query)
  return query.backends.filter(({ name }) => reading.backends.get(name)?.state === 'up')
}

export async function findBrokenBackends(
  run: DeploymentRun,
  proxies: readonly ProxyBaseline[],
  finished: FinishedRun,
): Promise<readonly Breakage[]> {
  const faults = await mapConcurrently(proxies, (proxy) => findLastingFaults(run, proxy, finished))
  const byBackend = Map.groupBy(faults.flat(), ({ service, name, state }) => `${service} ${name} ${state}`)
  return [...byBackend.values()].map(describeBrokenBackend)
}

async function findLastingFaults(run: DeploymentRun, proxy: ProxyBaseline, finished: FinishedRun) {
  const { session, clock } = run
  const { service, host } = proxy
  const query = findCurrentQuery(run, proxy, finished.outcome)
  const expected = listExpectedBackends(query?.backends ?? [], proxy.working)
  if (query === null || expected.length === 0) return []

  // An earlier result may be from before the change. The soak of the last step has usually taken longer than this.
  const staleMs = finished.lastChangeAt + query.lagSeconds * 1000 - clock.now()
  if (staleMs > 0) await clock.sleep(staleMs)

  const faults = await pollUntil(clock, {
    awaited: `the backends of ${service} on ${host} to have a working server`,
    async poll() {
      const reading = await queryProxy(session, host, query)
      return expected.flatMap((backend) => findBackendFault(backend, reading) ?? [])
    },
    isDone: ({ length }) => length === 0,
    deadline: clock.now() + finished.graceSeconds * 1000 * timeoutFactor(session, host),
    pauseMs: doublingPauses(500, 4000),
  })
  return faults.map((fault): BackendFault => ({ ...fault, service, host, advice: query.advice }))
}

/** The host has its old settings unless a step of the service remains applied there. */
function findCurrentQuery({ progress }: DeploymentRun, proxy: ProxyInstance, { steps }: DeployOutcome) {
  const confirmed = new Set(steps.filter(({ outcome }) => outcome === 'confirmed').map(({ id }) => id))
  const applied = progress.rollout?.waves.flat().filter(({ id }) => confirmed.has(id)) ?? []
  const writes = applied.filter(({ service }) => service === proxy.service).flatMap((step) => step.writes)
  return writes.some(({ host }) => host === proxy.host) ? proxy.after : proxy.before
}

/** A backend must work if it worked before, or if it now receives the requests of one that did. */
function listExpectedBackends(current: readonly ProxyBackend[], working: readonly ProxyBackend[]) {
  const names = new Set(working.map(({ name }) => name))
  const served = new Set(working.flatMap(({ routes }) => routes))
  return current.filter(({ name, routes }) => names.has(name) || routes.some((route) => served.has(route)))
}

/** `faults` has one backend's fault on each host. */
function describeBrokenBackend(faults: readonly BackendFault[]): Breakage {
  const { service, name, state, advice } = faults[0]!
  const hosts = faults.map(({ host }) => host).toSorted()
  const proxy = `${service} on ${abbreviateHostList(hosts)}`
  const reasons = unique(faults.map(({ reason }) => reason)).join('; ')

  const subject = { kind: 'backend', service, name, hosts, state } as const
  const next = state === 'down' ? advice : `check that ${proxy} is reachable and running, and read its journal`
  return { ...subject, what: describeBackendFault({ name, state, reason: reasons }, proxy), next }
}

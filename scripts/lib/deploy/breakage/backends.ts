/** Finds the backends of proxies that had a working server before a run, and have none after it. */
import type { ProxyBackend } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { Breakage } from '../../engine/outcome.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { describeBackendFault, findBackendFault, queryProxy, type BackendFault } from '../health/backends.ts'
import { findLastingFaults, settleSeconds, type Comparison, type Moment } from './comparison.ts'
import { findCurrentQuery, isSameBackend, type ProxyBaseline, type WorkingBackend } from './proxies.ts'
import { findHostAt, type RunScope } from './scope.ts'

interface InstanceFault extends BackendFault {
  readonly service: string
  readonly host: string
  readonly advice: string
}

export function watchBackends(proxies: readonly ProxyBaseline[], scope: RunScope): Comparison {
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

/**
 * A backend must work if it worked before, or if it now receives the requests of one that did. It need not if the lab
 * stops the servers that worked, and gives it no new one.
 */
function listExpectedBackends(current: readonly ProxyBackend[], working: readonly WorkingBackend[], scope: RunScope) {
  return current.filter((backend) => {
    const earlier = working.filter((each) => isSameBackend(each, backend))
    const isKnown = (endpoint: string) => earlier.some((each) => Object.values(each.servers).includes(endpoint))
    const added = Object.values(backend.servers).filter((endpoint) => !isKnown(endpoint))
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

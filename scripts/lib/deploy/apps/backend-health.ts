/** Makes the servers of proxies that worked before an application's step count towards its health. */
import type { BackendQuery, ServerHealth } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listApplications } from '../../bundle/item-projects.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { BackendWatch } from '../../engine/step/backend-watch.ts'
import { isStepConfirmed, type RolloutState } from '../../engine/step/rollout-state.ts'
import type { Fault } from '../../failure.ts'
import { isContainerProbe } from '../../hosts/container-problems.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import { findStopReason } from '../../hosts/stop.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { writtenHosts } from '../../rollout/rollout.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import { settleSeconds } from '../breakage/comparison.ts'
import { findCurrentQuery, type ProxyBaseline } from '../breakage/proxies.ts'
import { findServerHealth, queryProxy } from '../health/backends.ts'
import { ipKey } from '../traffic/ranges.ts'
import { readHostNetworks } from '../traffic/read-network.ts'
import { writesTo } from './changes.ts'
import { awaitsHandover, isLoopback, listProxyServers, providesServer, type ProxyServer } from './proxied-servers.ts'

/** A server, as one instance of a proxy sees it. */
interface InstanceServer extends ProxyServer {
  readonly proxy: ProxyBaseline
  readonly query: BackendQuery
}

interface WatchedServer extends InstanceServer {
  /** The application's host. */
  readonly host: string
  /** The application's `healthyWithinSeconds`. */
  readonly seconds: number
  /** False if it may be down once the step has succeeded. */
  readonly isRequired: boolean
}

interface ServerFault extends ServerHealth {
  readonly server: WatchedServer
}

/** Call it right before the step. Null if no working server leads to the step's applications. */
export async function watchApplicationBackends(
  run: DeploymentRun,
  state: RolloutState,
  step: MergedStep,
  proxies: readonly ProxyBaseline[],
): Promise<BackendWatch | null> {
  const servers = proxies.flatMap((proxy) => {
    const query = findCurrentQuery(state, proxy)
    return query === null ? [] : listProxyServers(query, proxy.after).map((server) => ({ ...server, proxy, query }))
  })
  const provided = await mapConcurrently(writtenHosts(step), async (host) =>
    selectServersOnHost(run, state, listProvidedServers(state, step, host, servers)),
  )
  const working = await selectWorkingServers(run, provided.flat())
  if (working.length === 0) return null

  const { clock } = run
  const required = working.filter(({ isRequired }) => isRequired)
  return {
    seconds: Math.max(0, ...required.map(findRiseSeconds)),

    async findFaults(activatedAt, until) {
      const healthyAt = clock.now()
      const findDeadline = (server: WatchedServer) => {
        const allowed = activatedAt + scaleToMs(run, server, server.seconds)
        return Math.min(until, Math.max(allowed, healthyAt + scaleToMs(run, server, findRiseSeconds(server))))
      }
      await waitForNewChecks(run, required)
      return describeFaults(await waitForServers(run, required, findDeadline))
    },

    async waitUntilRestored() {
      const restoredAt = clock.now()
      const findDeadline = (server: WatchedServer) =>
        findStopReason(run) === null ? restoredAt + scaleToMs(run, server, server.seconds) : 0
      await waitForNewChecks(run, working)
      await waitForServers(run, working, findDeadline)
    },
  }
}

/** The servers with a port of the step's applications on `host`, whatever their address is. */
function listProvidedServers(state: RolloutState, step: MergedStep, host: string, servers: readonly InstanceServer[]) {
  const others = state.rollout.waves.flat().filter((each) => writesTo(each, host) && !step.ids.includes(each.id))
  const apps = {
    deployed: listApplications(state.facts.get(host)?.manifest),
    wanted: listApplications(state.target.hosts[host]),
    pendingParts: others.filter((each) => !isStepConfirmed(state, each)).map(({ part }) => part),
  }

  const provided: WatchedServer[] = []
  for (const { id, application, probe } of state.target.hosts[host]?.parts ?? []) {
    if (application === undefined || !step.parts.includes(id)) continue
    const seconds = probe.find(isContainerProbe)?.withinSeconds ?? 0
    for (const server of servers.filter((each) => providesServer(apps, application.name, each))) {
      const isRequired = server.isKept && !awaitsHandover(apps, application.name, server)
      provided.push({ ...server, host, seconds, isRequired })
    }
  }
  return provided
}

/** Asks the host only about an address that the lab gives to no host, such as a virtual IP or one from DHCP. */
async function selectServersOnHost(
  { session }: DeploymentRun,
  { target }: RolloutState,
  servers: readonly WatchedServer[],
) {
  const owners = new Map(target.traffic?.addresses.map(({ ip, host }) => [ipKey(ip), host]))
  const findOwner = ({ ip, proxy }: WatchedServer) => (isLoopback(ip) ? proxy.host : (owners.get(ipKey(ip)) ?? null))

  const asked = unique(servers.filter((server) => findOwner(server) === null).map(({ host }) => host))
  for (const [host, { addresses }] of (await readHostNetworks(session, asked)).answers)
    for (const { ip } of addresses) owners.set(ipKey(ip), host)
  return servers.filter((server) => findOwner(server) === server.host)
}

/** A server that worked before the run gets time to recover from an earlier step, such as its database's. */
async function selectWorkingServers(
  run: DeploymentRun,
  servers: readonly WatchedServer[],
): Promise<readonly WatchedServer[]> {
  const start = run.clock.now()
  const findSeconds = ({ proxy, query, names, endpoint, lagSeconds }: WatchedServer) => {
    const hasWorked = proxy.working.some(
      ({ name, up }) => up.includes(endpoint) && names.some(({ backend }) => backend === name),
    )
    if (hasWorked) return settleSeconds.usual
    // A proxy that this run has reloaded may not have checked its servers yet.
    return query === proxy.before ? 0 : lagSeconds
  }

  const down = new Set<WatchedServer>()
  await mapConcurrently([...Map.groupBy(servers, findSeconds)], async ([seconds, some]) => {
    const faults = await waitForServers(run, some, () => start + scaleToMs(run, some[0]!, seconds))
    for (const { server } of faults) down.add(server)
  })
  return servers.filter((server) => !down.has(server))
}

/** A server that was down counts as up only after more than one check. */
function findRiseSeconds({ lagSeconds }: WatchedServer): number {
  return 2 * lagSeconds
}

function scaleToMs({ session }: DeploymentRun, { host }: WatchedServer, seconds: number): number {
  return seconds * 1000 * timeoutFactor(session, host)
}

/** Until then, a proxy may show the result of a check that the previous containers have answered. */
async function waitForNewChecks({ clock }: DeploymentRun, servers: readonly WatchedServer[]): Promise<void> {
  if (servers.length > 0) await clock.sleep(Math.max(...servers.map(({ lagSeconds }) => lagSeconds)) * 1000)
}

/** Asks until each server has been up once, or one has used up its time. Returns those that have not been up. */
async function waitForServers(
  run: DeploymentRun,
  servers: readonly WatchedServer[],
  findDeadline: (server: WatchedServer) => number,
): Promise<readonly ServerFault[]> {
  let failing = servers
  return await pollUntil(run.clock, {
    awaited: () =>
      unique(failing.map((each) => `${nameServer(each)} to pass the check of ${each.proxy.service}`)).join('; '),
    async poll() {
      const byProxy = Map.groupBy(failing, ({ proxy }) => proxy)
      const found = await mapConcurrently([...byProxy], async ([{ host }, own]) => {
        const reading = await queryProxy(run.session, host, own[0]!.query)
        return own.map((server) => ({ ...findServerHealth(server.names, reading), server }))
      })
      const faults = found.flat().filter(({ state }) => state !== 'up')
      failing = faults.map(({ server }) => server)
      return faults
    },
    isDone: ({ length }) => length === 0,
    deadline: () => Math.min(...failing.map(findDeadline)),
    pauseMs: doublingPauses(500, 4000),
  })
}

function nameServer({ backend, server, endpoint }: WatchedServer): string {
  return `the server ${server} at ${endpoint} of the backend "${backend}"`
}

/** The instances that find the same share one message. */
function describeFaults(faults: readonly ServerFault[]): readonly Fault[] {
  const alike = Map.groupBy(faults, ({ server, detail }) => `${nameServer(server)} ${detail}`)
  return [...alike.values()].map((same) => {
    const { server, state, detail } = same[0]!
    const hosts = unique(same.map((each) => each.server.proxy.host)).toSorted()
    const proxy = `${server.proxy.service} on ${abbreviateHostList(hosts)}`
    const finding = state === 'down' ? 'now finds it down' : 'does not say whether it works now'
    return { text: `${nameServer(server)} worked before this step, but ${proxy} ${finding} (${detail})` }
  })
}

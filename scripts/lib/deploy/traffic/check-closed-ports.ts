/** Finds connections that could not reconnect after a rollout's firewall steps. */
import pLimit from 'p-limit'
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { StepChangesOnHost } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { runProbesAndListFailures } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import type { DeployRequest } from '../../engine/request.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { buildLabIpAddressIndex } from './address-book.ts'
import { findConnectionsBlockedByNewFilter, type HostWithStricterPacketFilter } from './closed-connections.ts'
import { findingsForBlockedConnections, acceptOutageIdForClosedPorts } from './closed-port-findings.ts'
import { findPacketFilterChanges, type PacketFilterChange } from './filter-changes.ts'
import { isPacketFilterStricter } from './filter-rules.ts'
import { emptyFirewallCheckFindings, type BlockingFirewallFinding, type FirewallCheckFindings } from './findings.ts'
import { readHostSocketsAndAddresses, type HostSocketsAndAddresses } from './read-network.ts'
import { markClosingUnusedPortsIntended } from './retired-ports.ts'

type Request = Pick<DeployRequest, 'target' | 'renderers' | 'renderCommit' | 'acceptOutage' | 'deployerHosts'> & {
  readonly session: Session
}

export interface FirewallPortClosureCheck {
  readonly findings: FirewallCheckFindings
  /**
   * Repeats the check just before a step, on the hosts where the step's `writes` close ports. Queries no host if the
   * step closes none.
   */
  repeat(writes: readonly StepChangesOnHost[]): Promise<FirewallCheckFindings>
}

/** The rollout layers of VPNs and network interfaces. */
const networkLayers: readonly number[] = [4, 6, 7]

/** Queries no host unless the rollout changes a packet filter. */
export async function checkFirewallClosesPortsInUse(
  request: Request,
  state: RolloutState,
): Promise<FirewallPortClosureCheck> {
  const renderer = request.renderers.find(({ packetFilter }) => packetFilter !== undefined)
  const closingHosts =
    renderer === undefined ? [] : await findClosingHosts(request, state, findPacketFilterChanges(state, renderer))
  if (renderer === undefined || closingHosts.length === 0)
    return { findings: emptyFirewallCheckFindings, repeat: () => Promise.resolve(emptyFirewallCheckFindings) }
  const existing = [...state.facts.values()].filter(({ isUncreated }) => isUncreated !== true).map(({ host }) => host)
  // Query all hosts, because the others report their own addresses and their outgoing UDP connections.
  const initial = await readHostSocketsAndAddresses(request.session, existing)
  const context = { request, state, renderer }
  return {
    findings: await buildFindings(context, closingHosts, initial.answers, initial.unreadable),
    async repeat(writes) {
      const due = closingHosts.filter((each) =>
        writes.some(
          ({ host, changes }) => host === each.host && changes.some(({ part }) => part === portClosingPart(each)),
        ),
      )
      if (due.length === 0) return emptyFirewallCheckFindings
      const fresh = await readHostSocketsAndAddresses(
        request.session,
        due.map(({ host }) => host),
      )
      const previousAnswers = [...initial.answers].filter(([host]) => !fresh.unreadable.has(host))
      return buildFindings(context, due, new Map([...previousAnswers, ...fresh.answers]), fresh.unreadable)
    },
  }
}

async function findClosingHosts(
  request: Request,
  state: RolloutState,
  changes: readonly PacketFilterChange[],
): Promise<readonly HostWithStricterPacketFilter[]> {
  const limit = pLimit(maxConcurrentHosts)
  const networkSteps = state.rollout.waves.flat().filter(({ layer }) => networkLayers.includes(layer))
  const readdressedHosts = new Set(networkSteps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  const isCephDescribed = Object.values(state.target.hosts).some(({ services }) => Object.hasOwn(services, 'ceph'))
  const all = await mapConcurrently(changes, async (change): Promise<HostWithStricterPacketFilter> => {
    const { host, before } = change
    const canProbe = before !== null && state.facts.has(host)
    const isEnforced =
      canProbe && (await limit(runProbesAndListFailures, host, request.session, [before.isEnforced])).length === 0
    const routes = [state.before[host]?.way, state.target.hosts[host]?.way].flatMap((route) => route ?? [])
    const sshPorts = routes.flatMap(({ port, otherPorts = [] }) => [port, ...otherPorts])
    const deployerHosts = [...(request.deployerHosts ?? []), ...routes.flatMap(({ via }) => via)]
    return {
      ...change,
      isEnforced,
      movesAddresses: readdressedHosts.has(host),
      sshPorts,
      deployerHosts,
      isCephDescribed,
    }
  })
  return all.filter(
    ({ isEnforced, before, after }) => !isEnforced || isPacketFilterStricter(before?.rules ?? [], after.rules),
  )
}

/**
 * Returns the service part whose step closes ports. If the packet filter is installed but stopped, that is its first
 * step, because the filter then starts dropping packets.
 */
function portClosingPart({ before, after, isEnforced, parts }: HostWithStricterPacketFilter): string {
  return before !== null && !isEnforced ? (parts[0] ?? after.closingPart) : after.closingPart
}

async function buildFindings(
  {
    request,
    state,
    renderer,
  }: { readonly request: Request; readonly state: RolloutState; readonly renderer: Renderer },
  closingHosts: readonly HostWithStricterPacketFilter[],
  networks: ReadonlyMap<string, HostSocketsAndAddresses>,
  unreadable: ReadonlyMap<string, string>,
): Promise<FirewallCheckFindings> {
  const { target, acceptOutage } = request
  const addressIndex = buildLabIpAddressIndex(target, networks)
  const closed = closingHosts.flatMap((host) => findConnectionsBlockedByNewFilter(host, networks, addressIndex))
  const listed = (target.traffic?.flows ?? [])
    .filter(({ service }) => service === renderer.service)
    .map(({ title }) => title)
  const found = findingsForBlockedConnections(
    await markClosingUnusedPortsIntended(request, state, renderer.service, closed),
    acceptOutage,
    (flows) => {
      if (renderer.flowSnippet === undefined)
        throw new Error(`the renderer "${renderer.service}" has a packet filter, but no flowSnippet`)
      return renderer.flowSnippet(flows, listed)
    },
  )
  const isBlocking = (host: string): boolean =>
    closingHosts.some((each) => each.host === host) && !acceptOutage.includes(acceptOutageIdForClosedPorts(host))
  const unchecked = [...unreadable].map(([host, reason]): BlockingFirewallFinding => ({
    hosts: [host],
    what: `the connections of ${host} cannot be checked before ports are closed: ${reason}`,
    fix: `check that ${host} can be reached, and that "ss -Htuna" and "ip -o addr show" work there (package iproute2)`,
    ids: isBlocking(host) ? [acceptOutageIdForClosedPorts(host)] : [],
  }))
  return {
    blockers: [...found.blockers, ...unchecked.filter(({ ids }) => ids.length > 0)],
    warnings: [...found.warnings, ...unchecked.filter(({ ids }) => ids.length === 0).map(({ what }) => what)],
    snippets: found.snippets,
  }
}

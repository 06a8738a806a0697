/** Finds connections that could not reconnect after a rollout's firewall steps. */
import pLimit from 'p-limit'
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { HostWrite } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { findProbeFailures } from '../host/probe.ts'
import type { Session } from '../host/session.ts'
import type { DeployRequest } from '../request.ts'
import { maxConcurrentHosts } from '../state/survey.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { buildAddressBook } from './address-book.ts'
import { findClosedConnections, type PortClosingHost } from './closed-connections.ts'
import { closedPortFindings, closedPortsOutageId } from './closed-port-findings.ts'
import { findPacketFilterChanges, type PacketFilterChange } from './filter-changes.ts'
import { isFilterStricter } from './filter-rules.ts'
import { noTrafficFindings, type TrafficBlocker, type TrafficFindings } from './findings.ts'
import { readHostNetworks, type HostNetworkState } from './read-network.ts'
import { markRetiredPorts } from './retired-ports.ts'

type Request = DeployRequest & { readonly session: Session }

export interface ClosedPortCheck {
  readonly findings: TrafficFindings
  /** Repeats the check on the hosts where these writes of a step close ports. Queries no host for any other step. */
  repeat(writes: readonly HostWrite[]): Promise<TrafficFindings>
}

/** The rollout layers of VPNs and network interfaces. */
const networkLayers: readonly number[] = [4, 6, 7]

/** Queries no host unless the rollout changes a packet filter. */
export async function checkClosedPorts(request: Request, state: RolloutState): Promise<ClosedPortCheck> {
  const renderer = request.renderers.find(({ packetFilter }) => packetFilter !== undefined)
  const closing =
    renderer === undefined ? [] : await findClosingHosts(request, state, findPacketFilterChanges(state, renderer))
  if (renderer === undefined || closing.length === 0)
    return { findings: noTrafficFindings, repeat: () => Promise.resolve(noTrafficFindings) }
  const existing = [...state.facts.values()].filter(({ unmade }) => unmade !== true).map(({ host }) => host)
  // Query all hosts, because the others report their own addresses and their outgoing UDP connections.
  const initial = await readHostNetworks(request.session, existing)
  const context = { request, course: state, renderer }
  return {
    findings: await buildFindings(context, closing, initial.answers, initial.unreadable),
    async repeat(writes) {
      const due = closing.filter((each) =>
        writes.some(
          ({ host, changes }) => host === each.host && changes.some(({ part }) => part === portClosingPart(each)),
        ),
      )
      if (due.length === 0) return noTrafficFindings
      const fresh = await readHostNetworks(
        request.session,
        due.map(({ host }) => host),
      )
      const kept = [...initial.answers].filter(([host]) => !fresh.unreadable.has(host))
      return buildFindings(context, due, new Map([...kept, ...fresh.answers]), fresh.unreadable)
    },
  }
}

async function findClosingHosts(
  request: Request,
  state: RolloutState,
  changes: readonly PacketFilterChange[],
): Promise<readonly PortClosingHost[]> {
  const limit = pLimit(maxConcurrentHosts)
  const networkSteps = state.rollout.waves.flat().filter(({ layer }) => networkLayers.includes(layer))
  const moving = new Set(networkSteps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  const all = await mapConcurrently(changes, async (change): Promise<PortClosingHost> => {
    const { host, before } = change
    const canProbe = before !== null && state.facts.has(host)
    const isEnforced =
      canProbe && (await limit(findProbeFailures, host, request.session, [before.isEnforced])).length === 0
    const routes = [state.before[host]?.way, state.target.hosts[host]?.way].flatMap((way) => way ?? [])
    const sshPorts = routes.flatMap(({ port, otherPorts = [] }) => [port, ...otherPorts])
    const deployerHosts = [...(request.own ?? []), ...routes.flatMap(({ via }) => via)]
    return { ...change, isEnforced, movesAddresses: moving.has(host), sshPorts, deployerHosts }
  })
  return all.filter(
    ({ isEnforced, before, after }) => !isEnforced || isFilterStricter(before?.rules ?? [], after.rules),
  )
}

/**
 * Returns the part whose step closes ports. A filter that is installed but stopped starts dropping packets with its
 * first step.
 */
function portClosingPart({ before, after, isEnforced, parts }: PortClosingHost): string {
  return before !== null && !isEnforced ? (parts[0] ?? after.closingPart) : after.closingPart
}

async function buildFindings(
  {
    request,
    course: state,
    renderer,
  }: { readonly request: Request; readonly course: RolloutState; readonly renderer: Renderer },
  closing: readonly PortClosingHost[],
  networks: ReadonlyMap<string, HostNetworkState>,
  unreadable: ReadonlyMap<string, string>,
): Promise<TrafficFindings> {
  const { target, acceptOutage } = request
  const book = buildAddressBook(target, networks)
  const closed = closing.flatMap((host) => findClosedConnections(host, networks, book))
  const listed = (target.traffic?.flows ?? [])
    .filter(({ service }) => service === renderer.service)
    .map(({ title }) => title)
  const found = closedPortFindings(
    await markRetiredPorts(request, state, renderer.service, closed),
    acceptOutage,
    (flows) => {
      if (renderer.flowSnippet === undefined)
        throw new Error(`the renderer "${renderer.service}" has a packet filter, but no flowSnippet`)
      return renderer.flowSnippet(flows, listed)
    },
  )
  const isBlocking = (host: string): boolean =>
    closing.some((each) => each.host === host) && !acceptOutage.includes(closedPortsOutageId(host))
  const unchecked = [...unreadable].map(([host, reason]): TrafficBlocker => ({
    hosts: [host],
    what: `the connections of ${host} cannot be checked before ports are closed: ${reason}`,
    fix: `check that ${host} can be reached, and that "ss -Htuna" and "ip -o addr show" work there (package iproute2)`,
    ids: isBlocking(host) ? [closedPortsOutageId(host)] : [],
  }))
  return {
    blockers: [...found.blockers, ...unchecked.filter(({ ids }) => ids.length > 0)],
    warnings: [...found.warnings, ...unchecked.filter(({ ids }) => ids.length === 0).map(({ what }) => what)],
    snippets: found.snippets,
  }
}

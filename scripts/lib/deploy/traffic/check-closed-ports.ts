/** Finds the connections that could not reconnect after a rollout's firewall steps, and the published ports that close. */
import pLimit from 'p-limit'
import { anySourceLabel, type Renderer, type FlowSnippet, type SuggestedFlow } from '../../../../renderers/renderer.ts'
import type { HostWrite } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listProbeFailures } from '../../hosts/probe.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import type { CommandFilter } from '../../hosts/state/undeployed-commands.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { ServiceNetworkFlow } from '../../bundle/lab-traffic.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { collectWrittenHosts } from '../step-writes.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { buildAddressBook } from './address-book.ts'
import { findClosedConnections, type ClosingHost, type ClosedConnection } from './closed-connections.ts'
import { findClosedPublishedPorts, type ClosedPublishedPorts } from './published-ports.ts'
import { filtersMorePublishedPorts, findPacketFilterChanges, isPacketFilterStricter } from './packet-filter.ts'
import {
  noTrafficFindings,
  formatSortedShortList,
  numbersAndIpsInServiceSettings,
  renderDeployedFlows,
  type TrafficFindings,
  type TrafficRun,
} from './traffic-check.ts'
import { readHostNetworks, type HostNetwork, type HostQueryResults } from './read-network.ts'
import { containsPorts, toPortRange } from './ranges.ts'
import { cephPorts } from './connections.ts'

export interface PortCheck {
  readonly findings: TrafficFindings
  /** Repeats the check just before a step. Queries only the hosts on which the step's `writes` close ports. */
  repeat(writes: readonly HostWrite[]): Promise<TrafficFindings>
}

/** The rollout layers of VPNs and network interfaces. */
const networkLayers: readonly number[] = [layers.vpn, layers.quorumVpn, layers.interfaces]

interface CheckContext {
  readonly run: TrafficRun
  readonly state: RolloutState
  /** That of the service that provides the packet filter. */
  readonly renderer: Renderer
}

/** Queries no host unless the rollout changes a packet filter. */
export async function checkClosedPorts(
  run: TrafficRun,
  state: RolloutState,
  mayRun: CommandFilter = () => true,
): Promise<PortCheck> {
  const renderer = run.renderers.find(({ packetFilter }) => packetFilter !== undefined)
  const closingHosts = renderer === undefined ? [] : await findClosingHosts({ run, state, renderer }, mayRun)
  if (renderer === undefined || closingHosts.length === 0)
    return { findings: noTrafficFindings, repeat: () => Promise.resolve(noTrafficFindings) }
  const existing = [...state.facts.values()].filter(({ isUncreated }) => isUncreated !== true).map(({ host }) => host)
  // Query all hosts, because the others report their own addresses and their outgoing UDP connections.
  const initial = await readHostNetworks(run.session, existing)
  const context = { run, state, renderer }
  // Not repeated, because nobody depends yet on a port that this run publishes.
  const published = closingHosts.flatMap((closing) => {
    const network = initial.answers.get(closing.host)
    return network === undefined ? [] : findClosedPublishedPorts(closing, network, listOwnFlowTitles(context))
  })
  return {
    findings: await buildFindings(context, closingHosts, initial, published),
    async repeat(writes) {
      const due = closingHosts.filter((closing) => writes.some((write) => closesPorts(write, closing)))
      if (due.length === 0) return noTrafficFindings
      const hosts = due.map(({ host }) => host)
      const { answers, unreadable } = await readHostNetworks(run.session, hosts)
      const previous = [...initial.answers].filter(([host]) => !unreadable.has(host))
      return buildFindings(context, due, { answers: new Map([...previous, ...answers]), unreadable })
    },
  }
}

/** If the packet filter is installed but stopped, its first step closes the ports, because that starts the filter. */
function closesPorts(write: HostWrite, { host, before, after, isEnforced, parts }: ClosingHost): boolean {
  const closingPart = before !== null && !isEnforced ? (parts[0] ?? after.closingPart) : after.closingPart
  return write.host === host && write.changes.some(({ part }) => part === closingPart)
}

async function findClosingHosts(
  { run, state, renderer }: CheckContext,
  mayRun: CommandFilter,
): Promise<readonly ClosingHost[]> {
  const limit = pLimit(maxConcurrentHosts)
  const networkSteps = state.rollout.waves.flat().filter(({ layer }) => networkLayers.includes(layer))
  const readdressed = collectWrittenHosts(networkSteps)
  const isCephDescribed = Object.values(state.target.hosts).some(({ services }) => Object.hasOwn(services, 'ceph'))
  const all = await mapConcurrently(findPacketFilterChanges(state, renderer), async (change): Promise<ClosingHost> => {
    const { host, before } = change
    const canProbe = before !== null && state.facts.has(host)
    // A deployed filter that a dry run may not probe counts as enforced, so that only its new rules can be refused.
    const probes = canProbe && mayRun(host, renderer.service, before.isEnforced.run) ? [before.isEnforced] : []
    const isEnforced = canProbe && (await limit(listProbeFailures, host, run.session, probes)).length === 0
    const routes = [state.before[host]?.way, state.target.hosts[host]?.way].flatMap((route) => route ?? [])
    const sshPorts = routes.flatMap(({ port, otherPorts = [] }) => [port, ...otherPorts])
    const deployerHosts = [...(run.deployerHosts ?? []), ...routes.flatMap(({ via }) => via)]
    return { ...change, isEnforced, movesAddresses: readdressed.has(host), sshPorts, deployerHosts, isCephDescribed }
  })
  return all.filter(
    (each) =>
      !each.isEnforced ||
      filtersMorePublishedPorts(each) ||
      isPacketFilterStricter(each.before?.rules ?? [], each.after.rules),
  )
}

async function buildFindings(
  context: CheckContext,
  closingHosts: readonly ClosingHost[],
  { answers, unreadable }: HostQueryResults<HostNetwork>,
  published: readonly ClosedPublishedPorts[] = [],
): Promise<TrafficFindings> {
  const { target, acceptOutage } = context.run
  const book = buildAddressBook(target, answers)
  const closed = closingHosts.flatMap((host) => findClosedConnections(host, answers, book))
  const found = judgeConnections(context, await excuseRetiredPorts(context, closed), published)
  const blockers = [...found.blockers]
  const warnings = [...found.warnings]
  for (const [host, reason] of unreadable) {
    const what = `the connections of ${host} cannot be checked before ports are closed: ${reason}`
    const fix = `check that ${host} can be reached, and that "ss -Htuna" and "ip -o addr show" work there (package iproute2)`
    const isBlocking = closingHosts.some((each) => each.host === host) && !acceptOutage.includes(outageId(host))
    if (isBlocking) blockers.push({ hosts: [host], what, fix, ids: [outageId(host)] })
    else warnings.push(what)
  }
  return { blockers, warnings, snippets: found.snippets }
}

/** A host's first packet filter may close the ports that a service of the lab stops using in this run. */
async function excuseRetiredPorts(context: CheckContext, closed: ClosedConnection[]): Promise<ClosedConnection[]> {
  const { run, state, renderer } = context
  const steps = state.rollout.waves.flat().filter(({ service }) => service !== renderer.service)
  const changedServices = (host: string): readonly string[] =>
    steps.filter(({ writes }) => writes.some((write) => write.host === host)).map(({ service }) => service)
  const mayBeRetired = ({ host, client, isIntended }: ClosedConnection): boolean =>
    client !== null && !isIntended && changedServices(host).length > 0
  if (!closed.some(mayBeRetired)) return closed
  const deployedFlows = await renderDeployedFlows(run, state)
  const isRetired = (connection: ClosedConnection, service: string): boolean => {
    if (hasPort(state.target.traffic?.flows ?? [], service, connection)) return false
    if (deployedFlows !== null) return hasPort(deployedFlows, service, connection)
    const { host, port } = connection
    const before = numbersAndIpsInServiceSettings([state.before[host]], service)
    const after = numbersAndIpsInServiceSettings([state.target.hosts[host]], service)
    return before?.has(String(port)) === true && after?.has(String(port)) !== true
  }
  return closed.map((connection) =>
    mayBeRetired(connection) && changedServices(connection.host).some((service) => isRetired(connection, service))
      ? { ...connection, isIntended: true }
      : connection,
  )
}

function hasPort(flows: readonly ServiceNetworkFlow[], service: string, connection: ClosedConnection): boolean {
  const { host, protocol, port } = connection
  return flows
    .filter((flow) => flow.service === service && flow.to.includes(host))
    .flatMap(({ traffic }) => traffic)
    .some((each) => 'ports' in each && each.protocol === protocol && containsPorts(each.ports, port))
}

/** Returns the --accept-outage value that lets a host close ports that are in use. */
function outageId(host: string): string {
  return `ports@${host}`
}

function judgeConnections(
  context: CheckContext,
  closed: readonly ClosedConnection[],
  published: readonly ClosedPublishedPorts[],
): TrafficFindings {
  const inLab = closed.filter(({ client, isIntended }) => client !== null && !isIntended)
  const isAccepted = ({ host }: { readonly host: string }) => context.run.acceptOutage.includes(outageId(host))
  const blocking = inLab.filter((connection) => !isAccepted(connection))
  const intended = closed.filter((each) => each.client !== null && each.isIntended && each.isEstablished)
  const external = closed.filter(({ client }) => client === null)
  const warnings = describeConnections(inLab.filter(isAccepted)).map(
    (text) => `${text} (accepted with --accept-outage)`,
  )
  for (const text of describeConnections(intended))
    warnings.push(`${text}: the lab no longer has that flow, so they cannot reconnect`)
  for (const text of describeConnections(external))
    warnings.push(`${text}: clients outside the lab cannot reconnect, unless you add a flow for them`)
  const excused = published.filter((ports) => ports.change !== 'unasked' || isAccepted(ports))
  for (const ports of excused) warnings.push(`${describePublishedPorts([ports])}${publishedPortNotes[ports.change]}`)
  const unasked = published.filter((ports) => !excused.includes(ports))
  if (blocking.length + unasked.length === 0) return { blockers: [], warnings, snippets: [] }

  const { snippet, oneLine } = formatFlows(context, [...suggestFlows(blocking), ...suggestPublishedFlows(unasked)])
  const hosts = unique([...blocking, ...unasked].map(({ host }) => host)).toSorted()
  const reasons = [...Map.groupBy(unasked, ({ host }) => host).values()].map(describePublishedPorts)
  if (blocking.length > 0)
    reasons.push(...describeConnections(blocking), 'open connections would continue, but the next reconnect would fail')
  const what = reasons.join('; ')
  const fix = `${blocking.some(({ isCeph }) => isCeph) ? 'list the nodes and clients of Ceph in services/ceph.yaml, or ' : ''}add to the lab's ${snippet.file}: ${oneLine}`
  return { blockers: [{ hosts, what, fix, ids: hosts.map(outageId) }], warnings, snippets: [snippet] }
}

const publishedPortNotes = {
  unasked: ' (accepted with --accept-outage)',
  narrowed: ', to all but the sources of its flows',
  removed: ': the lab no longer has that flow',
} as const

/** All entries must be of one host. */
function describePublishedPorts(closed: readonly ClosedPublishedPorts[]): string {
  const labels = closed.map((each) => `${each.protocol.toUpperCase()} ${formatPorts(each)}`)
  return `${closed[0]!.host} closes ${formatSortedShortList(labels)}, published by Docker, k3s or another DNAT rule`
}

function formatPorts({ ports }: ClosedPublishedPorts): string {
  return unique(toPortRange(ports)).join('-')
}

/** The flows keep the ports open to everyone, as they are now. */
function suggestPublishedFlows(closed: readonly ClosedPublishedPorts[]): readonly SuggestedFlow[] {
  return [...Map.groupBy(closed, (each) => `published-${each.protocol}-${formatPorts(each)}`)].map(([name, group]) => {
    const { protocol, ports } = group[0]!
    return { name, from: [anySourceLabel], to: group.map(({ host }) => host).toSorted(), protocol, ports: [ports] }
  })
}

/** Returns one sentence per host and port. All Ceph ports share one sentence. */
function describeConnections(closed: readonly ClosedConnection[]): readonly string[] {
  return [...Map.groupBy(closed, (each) => `${each.host} ${flowName(each)}`).values()].map((group) => {
    const { host, protocol, isCeph } = group[0]!
    const ports = `${protocol.toUpperCase()} ${formatSortedShortList(group.map(({ port }) => String(port)))}`
    const clients = formatSortedShortList(group.map(({ client, peer }) => client?.label ?? peer))
    const use = group.some(({ isEstablished }) => isEstablished) ? 'in use by' : 'needed by'
    return `${host} closes ${ports}${isCeph ? ' (Ceph, see /etc/pve/ceph.conf)' : ''}, ${use} ${clients}`
  })
}

/** A Ceph flow gets the whole port range, because a daemon may listen on another port after its next start. */
function suggestFlows(closed: readonly ClosedConnection[]): readonly SuggestedFlow[] {
  return [...Map.groupBy(closed, flowName)].map(([name, group]): SuggestedFlow => {
    const { protocol, isCeph, port } = group[0]!
    const from = unique(group.flatMap(({ client }) => client?.sources ?? [])).toSorted()
    const to = unique(group.map(({ host }) => host)).toSorted()
    return { name, from, to, protocol, ports: isCeph ? cephPorts : [port] }
  })
}

function formatFlows(context: CheckContext, flows: readonly SuggestedFlow[]): FlowSnippet {
  const { renderer } = context
  if (renderer.flowSnippet === undefined)
    throw new Error(`the renderer "${renderer.service}" has a packet filter, but no flowSnippet`)
  return renderer.flowSnippet(flows, listOwnFlowTitles(context))
}

function listOwnFlowTitles({ run, renderer }: CheckContext): readonly string[] {
  const listed = (run.target.traffic?.flows ?? []).filter(({ service }) => service === renderer.service)
  return listed.map(({ title }) => title)
}

function flowName({ isCeph, protocol, port }: ClosedConnection): string {
  return isCeph ? 'ceph' : `${protocol}-${port}`
}

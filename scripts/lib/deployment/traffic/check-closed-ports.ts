/** Looks for connections that a rollout's firewall steps would cut off at their next reconnect. */
import pLimit from 'p-limit'
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { Write } from '../../rollout/rollout.ts'
import { allOf } from '../all-of.ts'
import { faultsOn } from '../host/probe.ts'
import type { Session } from '../host/session.ts'
import type { DeployRequest } from '../request.ts'
import { atOnce } from '../state/survey.ts'
import type { Course } from '../step/course.ts'
import { addressBook } from './address-book.ts'
import { closedConnections, type ClosingHost } from './closed-connections.ts'
import { closedPortFindings, portsId } from './closed-port-findings.ts'
import { filterChanges, type FilterChange } from './filter-changes.ts'
import { isStricter } from './filter-rules.ts'
import { noFindings, type Blocker, type Findings } from './findings.ts'
import { readNetworks, type HostNetwork } from './read-network.ts'
import { markRetiredPorts } from './retired-ports.ts'

type Request = DeployRequest & { readonly session: Session }

export interface PortCheck {
  readonly findings: Findings
  /** Asks the hosts again on which these writes of a step close ports. Asks nothing for any other step. */
  repeat(writes: readonly Write[]): Promise<Findings>
}

/** Layers of VPNs and interfaces. */
const networkLayers: readonly number[] = [4, 6, 7]

/** Asks no host unless the rollout changes a packet filter. */
export async function checkClosedPorts(request: Request, course: Course): Promise<PortCheck> {
  const renderer = request.renderers.find(({ packetFilter }) => packetFilter !== undefined)
  const closing = renderer === undefined ? [] : await closingHosts(request, course, filterChanges(course, renderer))
  if (renderer === undefined || closing.length === 0)
    return { findings: noFindings, repeat: () => Promise.resolve(noFindings) }
  const existing = [...course.facts.values()].filter(({ unmade }) => unmade !== true).map(({ host }) => host)
  // The other hosts know their addresses and their UDP connections.
  const first = await readNetworks(request.session, existing)
  const context = { request, course, renderer }
  return {
    findings: await findingsOf(context, closing, first.answers, first.unreadable),
    async repeat(writes) {
      const due = closing.filter((each) =>
        writes.some(
          ({ host, changes }) => host === each.host && changes.some(({ part }) => part === closingPartOf(each)),
        ),
      )
      if (due.length === 0) return noFindings
      const fresh = await readNetworks(
        request.session,
        due.map(({ host }) => host),
      )
      const kept = [...first.answers].filter(([host]) => !fresh.unreadable.has(host))
      return findingsOf(context, due, new Map([...kept, ...fresh.answers]), fresh.unreadable)
    },
  }
}

async function closingHosts(
  request: Request,
  course: Course,
  changes: readonly FilterChange[],
): Promise<readonly ClosingHost[]> {
  const limit = pLimit(atOnce)
  const networkSteps = course.rollout.waves.flat().filter(({ layer }) => networkLayers.includes(layer))
  const moving = new Set(networkSteps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  const all = await allOf(changes, async (change): Promise<ClosingHost> => {
    const { host, before } = change
    const canAsk = before !== null && course.facts.has(host)
    const isEnforced = canAsk && (await limit(faultsOn, host, request.session, [before.isEnforced])).length === 0
    const ways = [course.before[host]?.way, course.target.hosts[host]?.way].flatMap((way) => way ?? [])
    const sshPorts = ways.flatMap(({ port, otherPorts = [] }) => [port, ...otherPorts])
    const deployerHosts = [...(request.own ?? []), ...ways.flatMap(({ via }) => via)]
    return { ...change, isEnforced, movesAddresses: moving.has(host), sshPorts, deployerHosts }
  })
  return all.filter(({ isEnforced, before, after }) => !isEnforced || isStricter(before?.rules ?? [], after.rules))
}

/** A filter that is installed but stopped drops packets again after its first step. */
function closingPartOf({ before, after, isEnforced, parts }: ClosingHost): string {
  return before !== null && !isEnforced ? (parts[0] ?? after.closingPart) : after.closingPart
}

async function findingsOf(
  { request, course, renderer }: { readonly request: Request; readonly course: Course; readonly renderer: Renderer },
  closing: readonly ClosingHost[],
  networks: ReadonlyMap<string, HostNetwork>,
  unreadable: ReadonlyMap<string, string>,
): Promise<Findings> {
  const { target, acceptOutage } = request
  const book = addressBook(target, networks)
  const closed = closing.flatMap((host) => closedConnections(host, networks, book))
  const listed = (target.traffic?.flows ?? [])
    .filter(({ service }) => service === renderer.service)
    .map(({ title }) => title)
  const found = closedPortFindings(
    await markRetiredPorts(request, course, renderer.service, closed),
    acceptOutage,
    (flows) => {
      if (renderer.flowSnippet === undefined)
        throw new Error(`the renderer "${renderer.service}" has a packet filter, but no flowSnippet`)
      return renderer.flowSnippet(flows, listed)
    },
  )
  const isBlocking = (host: string): boolean =>
    closing.some((each) => each.host === host) && !acceptOutage.includes(portsId(host))
  const blind = [...unreadable].map(([host, reason]): Blocker => ({
    hosts: [host],
    what: `the connections of ${host} cannot be checked before ports are closed: ${reason}`,
    fix: `check that ${host} can be reached, and that "ss -Htuna" and "ip -o addr show" work there (package iproute2)`,
    ids: isBlocking(host) ? [portsId(host)] : [],
  }))
  return {
    blockers: [...found.blockers, ...blind.filter(({ ids }) => ids.length > 0)],
    warnings: [...found.warnings, ...blind.filter(({ ids }) => ids.length === 0).map(({ what }) => what)],
    snippets: found.snippets,
  }
}

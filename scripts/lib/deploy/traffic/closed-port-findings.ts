/** Turns closed connections into blockers, warnings and suggested flows. Pure. */
import type { FlowSnippet, SuggestedFlow } from '../../../../renderers/renderer.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import { cephPorts } from './ceph.ts'
import type { ConnectionBlockedByNewFilter } from './closed-connections.ts'
import { formatSortedShortList, type BlockingFirewallFinding, type FirewallCheckFindings } from './findings.ts'

/** Returns the --accept-outage value that lets a host close ports that are in use. */
export function acceptOutageIdForClosedPorts(host: string): string {
  return `ports@${host}`
}

export function findingsForBlockedConnections(
  closed: readonly ConnectionBlockedByNewFilter[],
  accepted: readonly string[],
  toSnippet: (flows: readonly SuggestedFlow[]) => FlowSnippet,
): FirewallCheckFindings {
  const inLab = closed.filter(({ client, isIntended }) => client !== null && !isIntended)
  const isAccepted = ({ host }: ConnectionBlockedByNewFilter): boolean =>
    accepted.includes(acceptOutageIdForClosedPorts(host))
  const blocking = inLab.filter((connection) => !isAccepted(connection))
  const intended = closed.filter(
    ({ client, isIntended, isEstablished }) => client !== null && isIntended && isEstablished,
  )
  const warnings = [
    ...describeConnections(inLab.filter(isAccepted)).map((text) => `${text} (accepted with --accept-outage)`),
    ...describeConnections(intended).map(
      (text) => `${text}: the lab no longer has that flow, so they cannot reconnect`,
    ),
    ...describeConnections(closed.filter(({ client }) => client === null)).map(
      (text) => `${text}: clients outside the lab cannot reconnect, unless you add a flow for them`,
    ),
  ]
  if (blocking.length === 0) return { blockers: [], warnings, snippets: [] }
  const { snippet, oneLine } = toSnippet(suggestFlows(blocking))
  const hosts = unique(blocking.map(({ host }) => host)).toSorted()
  const blocker: BlockingFirewallFinding = {
    hosts,
    what: `${describeConnections(blocking).join('; ')}; open connections would continue, but the next reconnect would fail`,
    fix: `${blocking.some(({ isCeph }) => isCeph) ? 'list the nodes and clients of Ceph in services/ceph.yaml, or ' : ''}add to the lab's ${snippet.file}: ${oneLine}`,
    ids: hosts.map(acceptOutageIdForClosedPorts),
  }
  return { blockers: [blocker], warnings, snippets: [snippet] }
}

/** Returns one sentence per host and port. All Ceph ports share one sentence. */
function describeConnections(closed: readonly ConnectionBlockedByNewFilter[]): readonly string[] {
  return [...groupByKey(closed, (connection) => `${connection.host} ${flowName(connection)}`).values()].flatMap(
    (group) => {
      const [first] = group
      if (first === undefined) return []
      const ports = `${first.protocol.toUpperCase()} ${formatSortedShortList(group.map(({ port }) => String(port)))}`
      const clients = formatSortedShortList(group.map(({ client, peer }) => client?.label ?? peer))
      const use = group.some(({ isEstablished }) => isEstablished) ? 'in use by' : 'needed by'
      return [
        `${first.host} closes ${ports}${first.isCeph ? ' (Ceph, see /etc/pve/ceph.conf)' : ''}, ${use} ${clients}`,
      ]
    },
  )
}

/** A Ceph flow gets the whole port range, because a daemon may listen on another port after its next start. */
function suggestFlows(closed: readonly ConnectionBlockedByNewFilter[]): readonly SuggestedFlow[] {
  return [...groupByKey(closed, flowName)].flatMap(([name, group]) => {
    const [first] = group
    if (first === undefined) return []
    const from = unique(group.flatMap(({ client }) => client?.sources ?? [])).toSorted()
    const to = unique(group.map(({ host }) => host)).toSorted()
    return [{ name, from, to, protocol: first.protocol, ports: first.isCeph ? cephPorts : [first.port] }]
  })
}

function flowName({ isCeph, protocol, port }: ConnectionBlockedByNewFilter): string {
  return isCeph ? 'ceph' : `${protocol}-${port}`
}

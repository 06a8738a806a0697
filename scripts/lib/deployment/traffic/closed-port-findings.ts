/** Closed connections as refusals, warnings and flows to add. Pure. */
import type { FlowSnippet, SuggestedFlow } from '../../../../renderers/renderer.ts'
import { grouped } from '../../rollout/grouped.ts'
import { cephPorts } from './ceph.ts'
import type { ClosedConnection } from './closed-connections.ts'
import { shortList, type Blocker, type Findings } from './findings.ts'

/** The value for --accept-outage that lets a host close ports that are in use. */
export function portsId(host: string): string {
  return `ports@${host}`
}

export function closedPortFindings(
  closed: readonly ClosedConnection[],
  accepted: readonly string[],
  toSnippet: (flows: readonly SuggestedFlow[]) => FlowSnippet,
): Findings {
  const inLab = closed.filter(({ client, isIntended }) => client !== null && !isIntended)
  const isAccepted = ({ host }: ClosedConnection): boolean => accepted.includes(portsId(host))
  const blocking = inLab.filter((connection) => !isAccepted(connection))
  const intended = closed.filter(
    ({ client, isIntended, isEstablished }) => client !== null && isIntended && isEstablished,
  )
  const warnings = [
    ...describe(inLab.filter(isAccepted)).map((text) => `${text} (accepted with --accept-outage)`),
    ...describe(intended).map((text) => `${text}: the lab no longer has that flow, so they cannot reconnect`),
    ...describe(closed.filter(({ client }) => client === null)).map(
      (text) => `${text}: clients outside the lab cannot reconnect, unless you add a flow for them`,
    ),
  ]
  if (blocking.length === 0) return { blockers: [], warnings, snippets: [] }
  const { snippet, oneLine } = toSnippet(suggestFlows(blocking))
  const hosts = [...new Set(blocking.map(({ host }) => host))].toSorted()
  const blocker: Blocker = {
    hosts,
    what: `${describe(blocking).join('; ')}; open connections would continue, but the next reconnect would fail`,
    fix: `add to the lab's ${snippet.file}: ${oneLine}`,
    ids: hosts.map(portsId),
  }
  return { blockers: [blocker], warnings, snippets: [snippet] }
}

/** One sentence for each host and port; Ceph's ports share one. */
function describe(closed: readonly ClosedConnection[]): readonly string[] {
  return [...grouped(closed, (connection) => `${connection.host} ${flowName(connection)}`).values()].flatMap(
    (group) => {
      const [first] = group
      if (first === undefined) return []
      const ports = `${first.protocol.toUpperCase()} ${shortList(group.map(({ port }) => String(port)))}`
      const clients = shortList(group.map(({ client, peer }) => client?.label ?? peer))
      const use = group.some(({ isEstablished }) => isEstablished) ? 'in use by' : 'needed by'
      return [
        `${first.host} closes ${ports}${first.isCeph ? ' (Ceph, see /etc/pve/ceph.conf)' : ''}, ${use} ${clients}`,
      ]
    },
  )
}

/** A Ceph daemon may listen on another port of the range after its next start, so the flow has the whole range. */
function suggestFlows(closed: readonly ClosedConnection[]): readonly SuggestedFlow[] {
  return [...grouped(closed, flowName)].flatMap(([name, group]) => {
    const [first] = group
    if (first === undefined) return []
    const from = [...new Set(group.flatMap(({ client }) => client?.sources ?? []))].toSorted()
    const to = [...new Set(group.map(({ host }) => host))].toSorted()
    return [{ name, from, to, protocol: first.protocol, ports: first.isCeph ? cephPorts : [first.port] }]
  })
}

function flowName({ isCeph, protocol, port }: ClosedConnection): string {
  return isCeph ? 'ceph' : `${protocol}-${port}`
}

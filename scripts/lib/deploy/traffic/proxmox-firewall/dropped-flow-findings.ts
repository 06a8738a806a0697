/** Turns dropped flows into blockers, warnings and firewall rules to paste. Pure. */
import { groupByKey, unique } from '../../../../../renderers/shared/collections.ts'
import { formatSortedShortList, type BlockingFirewallFinding, type FirewallCheckFindings } from '../findings.ts'
import { mergePortRanges } from '../address-and-port-ranges.ts'
import type { FlowDroppedByPveFirewall } from './dropped-flows.ts'
import { suggestFirewallRules } from './rule-snippets.ts'

/**
 * `introduced` are the drops that are new in this run, `nodes` are the nodes with an active firewall, and `accepted`
 * are the --accept-outage values.
 */
export function findingsForFirewallDroppedFlows(
  drops: readonly FlowDroppedByPveFirewall[],
  introduced: ReadonlySet<FlowDroppedByPveFirewall>,
  nodes: readonly string[],
  accepted: readonly string[],
): FirewallCheckFindings {
  const isBlocking = (drop: FlowDroppedByPveFirewall): boolean =>
    introduced.has(drop) && !accepted.includes(outageId(drop.filteringHost.host))
  const blocking = drops.filter(isBlocking)
  const warnings = describeDrops(drops.filter((drop) => !isBlocking(drop)))
  const snippets = suggestFirewallRules(drops, nodes)
  if (blocking.length === 0) return { blockers: [], warnings, snippets }
  const hosts = unique(blocking.map(({ filteringHost }) => filteringHost.host)).toSorted()
  const additions = suggestFirewallRules(blocking, nodes).map(
    ({ file, position, lines }) => `add to ${file}, ${position}: ${lines.map((line) => `"${line}"`).join(', ')}`,
  )
  const unfixable = blocking.filter(({ rule }) => rule.overriddenIn === null).map(({ rule }) => rule.origin)
  const changes = unique(unfixable).map(
    (origin) => `no rule overrides ${origin}: change the flow or the firewall's configuration`,
  )
  const blocker: BlockingFirewallFinding = {
    hosts,
    what: `this run introduces traffic that would be dropped: ${describeDrops(blocking).join('; ')}`,
    fix: [...additions, ...changes].join('; '),
    ids: hosts.map(outageId),
  }
  return { blockers: [blocker], warnings, snippets }
}

function outageId(host: string): string {
  return `pve-firewall@${host}`
}

const verbs: Readonly<Record<FlowDroppedByPveFirewall['extent'], string>> = {
  complete: 'drops',
  partial: 'drops part of',
  unknown: 'may drop',
}

/** Returns one sentence per flow and cause. */
function describeDrops(drops: readonly FlowDroppedByPveFirewall[]): readonly string[] {
  const key = ({ flow, direction, extent, rule }: FlowDroppedByPveFirewall): string =>
    [flow.title, direction, extent, rule.origin].join('\n')
  return [...groupByKey(drops, key).values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const { flow, extent, rule } = first
    const clients = formatSortedShortList(
      group.map(({ client, source }) => (extent === 'partial' && client.kind === 'host' ? source.text : client.name)),
    )
    const path = `${formatTraffic(group)} from ${clients} to ${formatSortedShortList(group.map(({ to }) => to))}`
    const cause = extent === 'unknown' ? `quorate cannot evaluate ${rule.origin}` : rule.origin
    return [`the Proxmox VE firewall ${verbs[extent]} the flow "${flow.title}", ${path} (${cause})`]
  })
}

function formatTraffic(drops: readonly FlowDroppedByPveFirewall[]): string {
  return Array.from(
    groupByKey(drops, ({ protocol }) => protocol),
    ([protocol, group]) => {
      const ports = mergePortRanges(group.flatMap((drop) => (drop.ports === null ? [] : [drop.ports])))
      return `${protocol.toUpperCase()} ${ports.map((each) => (typeof each === 'number' ? each : each.join('-'))).join(', ')}`.trim()
    },
  ).join(' and ')
}

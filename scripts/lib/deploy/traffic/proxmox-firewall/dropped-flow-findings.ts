/** Turns dropped flows into blockers, warnings and firewall rules to paste. Pure. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import { formatSortedShortList, type TrafficFindings } from '../traffic-check.ts'
import { mergePortRanges, parseIpOrSubnet } from '../ranges.ts'
import type { ConfigSnippet } from '../../../../../renderers/renderer.ts'
import type { Drop } from './dropped-flows.ts'
import { ipProtocolNumbers } from './ruleset.ts'
import { clusterFirewallPath } from './filtered-hosts.ts'

/**
 * `introduced` are the drops that are new in this run, `nodes` are the nodes with an active firewall, and `accepted`
 * are the --accept-outage values.
 */
export function judgeDroppedFlows(
  drops: readonly Drop[],
  introduced: ReadonlySet<Drop>,
  nodes: readonly string[],
  accepted: readonly string[],
): TrafficFindings {
  const isBlocking = (drop: Drop): boolean =>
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
  const what = `this run introduces traffic that would be dropped: ${describeDrops(blocking).join('; ')}`
  const fix = [...additions, ...changes].join('; ')
  return { blockers: [{ hosts, what, fix, ids: hosts.map(outageId) }], warnings, snippets }
}

function outageId(host: string): string {
  return `pve-firewall@${host}`
}

const verbs = { complete: 'drops', partial: 'drops part of', unknown: 'may drop' }

/** Returns one sentence per flow and cause. */
function describeDrops(drops: readonly Drop[]): readonly string[] {
  const key = ({ flow, direction, extent, rule }: Drop) => [flow.title, direction, extent, rule.origin].join('\n')
  return [...Map.groupBy(drops, key).values()].map((group) => {
    const { flow, extent, rule } = group[0]!
    const clients = formatSortedShortList(
      group.map(({ client, source }) => (extent === 'partial' && client.kind === 'host' ? source.text : client.name)),
    )
    const path = `${formatTraffic(group)} from ${clients} to ${formatSortedShortList(group.map(({ to }) => to))}`
    const cause = extent === 'unknown' ? `quorate cannot evaluate ${rule.origin}` : rule.origin
    return `the Proxmox VE firewall ${verbs[extent]} the flow "${flow.title}", ${path} (${cause})`
  })
}

function formatTraffic(drops: readonly Drop[]): string {
  return [...Map.groupBy(drops, ({ protocol }) => protocol)]
    .map(([protocol, group]) => `${protocol.toUpperCase()} ${formatPorts(group, '-').join(', ')}`.trim())
    .join(' and ')
}

/** Merges the ports of the drops. `separator` goes between the ends of a range. */
function formatPorts(drops: readonly Drop[], separator: string): readonly string[] {
  const merged = mergePortRanges(drops.map(({ ports }) => ports).filter((ports) => ports !== null))
  return merged.map((each) => (typeof each === 'number' ? String(each) : each.join(separator)))
}

/** A rule accepts at most 15 port numbers, and a range counts as two. */
const rangesPerRule = 7

/**
 * `nodes` are the nodes with an active firewall. If all of them drop a flow, its rule goes into cluster.fw. Other rules
 * go into the host's own file.
 */
function suggestFirewallRules(drops: readonly Drop[], nodes: readonly string[]): readonly ConfigSnippet[] {
  const fixable = drops.filter(({ rule, extent }) => rule.overriddenIn !== null || extent === 'unknown')
  const placed: (Drop & { readonly path: string })[] = []
  for (const group of Map.groupBy(fixable, ({ flow, direction }) => `${direction} ${flow.title}`).values()) {
    const isOnAllNodes = nodes.every((node) => group.some(({ filteringHost }) => filteringHost.host === node))
    for (const drop of group) {
      const isShared = isOnAllNodes && drop.rule.overriddenIn === clusterFirewallPath
      placed.push({ ...drop, path: isShared ? clusterFirewallPath : drop.filteringHost.file })
    }
  }
  return [...Map.groupBy(placed, ({ path }) => path)].map(([path, group]) => ({
    file: `${group[0]?.filteringHost.node}:${path}`,
    position: 'at the top of the section [RULES]',
    lines: ruleLines(group),
  }))
}

function ruleLines(drops: readonly Drop[]): readonly string[] {
  // One rule cannot mix address families.
  const key = (drop: Drop) =>
    [drop.flow.title, drop.direction, drop.protocol, peerAddress(drop)?.includes(':')].join(' ')
  const lines: string[] = []
  for (const group of Map.groupBy(drops, key).values()) {
    const { flow, direction, protocol, ports } = group[0]!
    const peers = unique(group.flatMap((drop) => peerAddress(drop) ?? [])).toSorted()
    const peerOption = peers.length === 0 ? '' : ` ${direction === 'in' ? '-source' : '-dest'} ${peers.join(',')}`
    const head = `${direction.toUpperCase()} ACCEPT${peerOption}`
    if (ports === null) lines.push(`${head} -p ${ipProtocolNumbers[protocol]} # ${flow.title}`)
    const ranges = formatPorts(group, ':')
    for (let start = 0; start < ranges.length; start += rangesPerRule)
      lines.push(
        `${head} -p ${protocol} -dport ${ranges.slice(start, start + rangesPerRule).join(',')} # ${flow.title}`,
      )
  }
  return lines
}

/** Returns null if the client is "anywhere". */
function peerAddress({ direction, destination, client, source }: Drop): string | null {
  if (direction === 'out') return destination
  return client.kind === 'anywhere' ? null : withoutHostBits(source.text)
}

/** Proxmox VE rejects "192.0.2.7/24". */
function withoutHostBits(text: string): string {
  const [ip = '', prefix] = text.split('/')
  const range = parseIpOrSubnet(text)
  if (range === null || range.first === parseIpOrSubnet(ip)?.first) return text
  const [count, bits, radix, separator] = range.family === 4 ? [4, 8, 10, '.'] : [8, 16, 16, ':']
  const parts = Array.from({ length: count }, (_, index) =>
    BigInt.asUintN(bits, range.first >> BigInt(bits * (count - 1 - index))),
  )
  return `${parts.map((part) => part.toString(radix)).join(separator)}/${prefix}`
}

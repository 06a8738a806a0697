/** Generates the rules to paste into the Proxmox VE firewall files so that dropped flows pass. Pure. */
import type { PortOrRange, ConfigSnippet } from '../../../../../renderers/renderer.ts'
import { groupByKey, unique } from '../../../../../renderers/shared/collections.ts'
import { parseIpOrSubnetAsRange, mergePortRanges } from '../address-and-port-ranges.ts'
import { ipProtocolNumbers } from './compile-rules.ts'
import type { FlowDroppedByPveFirewall } from './dropped-flows.ts'
import { clusterFirewallPath } from './filtered-hosts.ts'

/** A rule accepts at most 15 port numbers, and a range counts as two. */
const rangesPerRule = 7

/**
 * `nodes` are the nodes with an active firewall. If all of them drop a flow, its rule goes into cluster.fw. Other rules
 * go into the host's own file.
 */
export function suggestFirewallRules(
  drops: readonly FlowDroppedByPveFirewall[],
  nodes: readonly string[],
): readonly ConfigSnippet[] {
  const fixable = drops.filter(({ rule, extent }) => rule.overriddenIn !== null || extent === 'unknown')
  const placed = [...groupByKey(fixable, ({ flow, direction }) => `${direction} ${flow.title}`).values()].flatMap(
    (group) => {
      const isOnAllNodes = nodes.every((node) => group.some(({ filteringHost }) => filteringHost.host === node))
      return group.map((drop) => ({
        drop,
        path:
          isOnAllNodes && drop.rule.overriddenIn === clusterFirewallPath
            ? clusterFirewallPath
            : drop.filteringHost.file,
      }))
    },
  )
  return Array.from(
    groupByKey(placed, ({ path }) => path),
    ([path, group]) => ({
      file: `${group[0]?.drop.filteringHost.node}:${path}`,
      position: 'at the top of the section [RULES]',
      lines: ruleLines(group.map(({ drop }) => drop)),
    }),
  )
}

function ruleLines(drops: readonly FlowDroppedByPveFirewall[]): readonly string[] {
  // One rule cannot mix address families.
  const key = (drop: FlowDroppedByPveFirewall): string =>
    [drop.flow.title, drop.direction, drop.protocol, peerAddress(drop)?.includes(':')].join(' ')
  return [...groupByKey(drops, key).values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const { flow, direction, protocol, ports } = first
    const peers = unique(group.flatMap((drop) => peerAddress(drop) ?? []))
      .toSorted()
      .join(',')
    const head = [
      `${direction.toUpperCase()} ACCEPT`,
      ...(peers === '' ? [] : [`${direction === 'in' ? '-source' : '-dest'} ${peers}`]),
      `-p ${ports === null ? ipProtocolNumbers[protocol] : protocol}`,
    ].join(' ')
    const lists =
      ports === null
        ? ['']
        : portLists(mergePortRanges(group.flatMap((drop) => (drop.ports === null ? [] : [drop.ports]))))
    return lists.map((list) => `${head}${list} # ${flow.title}`)
  })
}

/** Returns null if the client is "anywhere". */
function peerAddress({ direction, destination, client, source }: FlowDroppedByPveFirewall): string | null {
  if (direction === 'out') return destination
  return client.kind === 'anywhere' ? null : withoutHostBits(source.text)
}

/** Proxmox VE rejects "192.0.2.7/24". */
function withoutHostBits(text: string): string {
  const [ip = '', prefix] = text.split('/')
  const range = parseIpOrSubnetAsRange(text)
  if (range === null || range.first === parseIpOrSubnetAsRange(ip)?.first) return text
  const [count, bits, radix, separator] = range.family === 4 ? [4, 8, 10, '.'] : [8, 16, 16, ':']
  const parts = Array.from({ length: count }, (_, index) =>
    BigInt.asUintN(bits, range.first >> BigInt(bits * (count - 1 - index))),
  )
  return `${parts.map((part) => part.toString(radix)).join(separator)}/${prefix}`
}

function portLists(ports: readonly PortOrRange[]): readonly string[] {
  const texts = ports.map((each) => (typeof each === 'number' ? String(each) : each.join(':')))
  return Array.from({ length: Math.ceil(texts.length / rangesPerRule) }, (_, index) => {
    return ` -dport ${texts.slice(index * rangesPerRule, (index + 1) * rangesPerRule).join(',')}`
  })
}

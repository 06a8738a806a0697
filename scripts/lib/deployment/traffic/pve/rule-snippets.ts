/** The rules to paste into Proxmox VE's files so that dropped flows pass. Pure. */
import type { Ports, Snippet } from '../../../../../renderers/renderer.ts'
import { grouped } from '../../../rollout/grouped.ts'
import { addressRange, mergePorts } from '../ranges.ts'
import { protocolNumbers } from './compile-rules.ts'
import type { Drop } from './dropped-flows.ts'
import { clusterFile } from './filtered-hosts.ts'

/** A rule takes 15 port numbers at most, and a range counts as two. */
const rangesPerRule = 7

/** `nodes`: those that filter. A flow that all of them drop gets its rule in cluster.fw, any other in the host's own file. */
export function ruleSnippets(drops: readonly Drop[], nodes: readonly string[]): readonly Snippet[] {
  const fixable = drops.filter(({ rule, extent }) => rule.overriddenIn !== null || extent === 'unknown')
  const placed = [...grouped(fixable, ({ flow, direction }) => `${direction} ${flow.title}`).values()].flatMap(
    (group) => {
      const isOnAllNodes = nodes.every((node) => group.some(({ at }) => at.host === node))
      return group.map((drop) => ({
        drop,
        path: isOnAllNodes && drop.rule.overriddenIn === clusterFile ? clusterFile : drop.at.file,
      }))
    },
  )
  return Array.from(
    grouped(placed, ({ path }) => path),
    ([path, group]) => ({
      file: `${group[0]?.drop.at.node}:${path}`,
      position: 'at the top of the section [RULES]',
      lines: ruleLines(group.map(({ drop }) => drop)),
    }),
  )
}

function ruleLines(drops: readonly Drop[]): readonly string[] {
  // One rule cannot mix address families.
  const key = (drop: Drop): string =>
    [drop.flow.title, drop.direction, drop.protocol, peerOf(drop)?.includes(':')].join(' ')
  return [...grouped(drops, key).values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const { flow, direction, protocol, ports } = first
    const peers = [...new Set(group.flatMap((drop) => peerOf(drop) ?? []))].toSorted().join(',')
    const head = [
      `${direction.toUpperCase()} ACCEPT`,
      ...(peers === '' ? [] : [`${direction === 'in' ? '-source' : '-dest'} ${peers}`]),
      `-p ${ports === null ? protocolNumbers[protocol] : protocol}`,
    ].join(' ')
    const lists =
      ports === null ? [''] : portLists(mergePorts(group.flatMap((drop) => (drop.ports === null ? [] : [drop.ports]))))
    return lists.map((list) => `${head}${list} # ${flow.title}`)
  })
}

/** Null for anywhere. */
function peerOf({ direction, destination, client, source }: Drop): string | null {
  if (direction === 'out') return destination
  return client.kind === 'anywhere' ? null : withoutHostBits(source.text)
}

/** Proxmox VE rejects "192.0.2.7/24". */
function withoutHostBits(text: string): string {
  const [ip = '', prefix] = text.split('/')
  const range = addressRange(text)
  if (range === null || range.first === addressRange(ip)?.first) return text
  const [count, bits, radix, separator] = range.family === 4 ? [4, 8, 10, '.'] : [8, 16, 16, ':']
  const parts = Array.from({ length: count }, (_, index) =>
    BigInt.asUintN(bits, range.first >> BigInt(bits * (count - 1 - index))),
  )
  return `${parts.map((part) => part.toString(radix)).join(separator)}/${prefix}`
}

function portLists(ports: readonly Ports[]): readonly string[] {
  const texts = ports.map((each) => (typeof each === 'number' ? String(each) : each.join(':')))
  return Array.from({ length: Math.ceil(texts.length / rangesPerRule) }, (_, index) => {
    return ` -dport ${texts.slice(index * rangesPerRule, (index + 1) * rangesPerRule).join(',')}`
  })
}

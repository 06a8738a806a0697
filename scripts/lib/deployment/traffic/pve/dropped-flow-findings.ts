/** Dropped flows as refusals, warnings and rules to paste. Pure. */
import { grouped } from '../../../rollout/grouped.ts'
import { shortList, type Blocker, type Findings } from '../findings.ts'
import { mergePorts } from '../ranges.ts'
import type { Drop } from './dropped-flows.ts'
import { ruleSnippets } from './rule-snippets.ts'

/** `introduced`: those of `drops` that are new in this run. `nodes`: those that filter. `accepted`: the values of --accept-outage. */
export function droppedFlowFindings(
  drops: readonly Drop[],
  introduced: ReadonlySet<Drop>,
  nodes: readonly string[],
  accepted: readonly string[],
): Findings {
  const isBlocking = (drop: Drop): boolean => introduced.has(drop) && !accepted.includes(acceptId(drop.at.host))
  const blocking = drops.filter(isBlocking)
  const warnings = describe(drops.filter((drop) => !isBlocking(drop)))
  const snippets = ruleSnippets(drops, nodes)
  if (blocking.length === 0) return { blockers: [], warnings, snippets }
  const hosts = [...new Set(blocking.map(({ at }) => at.host))].toSorted()
  const additions = ruleSnippets(blocking, nodes).map(
    ({ file, position, lines }) => `add to ${file}, ${position}: ${lines.map((line) => `"${line}"`).join(', ')}`,
  )
  const unfixable = blocking.filter(({ rule }) => rule.overriddenIn === null).map(({ rule }) => rule.origin)
  const changes = [...new Set(unfixable)].map(
    (origin) => `no rule overrides ${origin}: change the flow or the firewall's configuration`,
  )
  const blocker: Blocker = {
    hosts,
    what: `this run introduces traffic that would not arrive: ${describe(blocking).join('; ')}`,
    fix: [...additions, ...changes].join('; '),
    ids: hosts.map(acceptId),
  }
  return { blockers: [blocker], warnings, snippets }
}

function acceptId(host: string): string {
  return `pve-firewall@${host}`
}

const verbs: Readonly<Record<Drop['extent'], string>> = {
  complete: 'drops',
  partial: 'drops part of',
  unknown: 'may drop',
}

/** One sentence for each flow and cause. */
function describe(drops: readonly Drop[]): readonly string[] {
  const key = ({ flow, direction, extent, rule }: Drop): string =>
    [flow.title, direction, extent, rule.origin].join('\n')
  return [...grouped(drops, key).values()].flatMap((group) => {
    const [first] = group
    if (first === undefined) return []
    const { flow, extent, rule } = first
    const clients = shortList(
      group.map(({ client, source }) => (extent === 'partial' && client.kind === 'host' ? source.text : client.name)),
    )
    const path = `${trafficText(group)} from ${clients} to ${shortList(group.map(({ to }) => to))}`
    const cause = extent === 'unknown' ? `quorate cannot evaluate ${rule.origin}` : rule.origin
    return [`the Proxmox VE firewall ${verbs[extent]} the flow "${flow.title}", ${path} (${cause})`]
  })
}

function trafficText(drops: readonly Drop[]): string {
  return Array.from(
    grouped(drops, ({ protocol }) => protocol),
    ([protocol, group]) => {
      const ports = mergePorts(group.flatMap((drop) => (drop.ports === null ? [] : [drop.ports])))
      return `${protocol.toUpperCase()} ${ports.map((each) => (typeof each === 'number' ? each : each.join('-'))).join(', ')}`.trim()
    },
  ).join(' and ')
}

/** Draws the lab and a rollout as Mermaid flowcharts for GitHub, without a code fence and with a final newline. */
import type { Rollout } from '../../rollout/rollout.ts'
import { formatHostList, buildRolloutTableRows, quorumsLosingVotes, type RolloutTableRow } from '../rollout-rows.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import type { TopologyDiff, TopologyChangeKind, HostInTopologyDiff } from './topology-diff.ts'

/** More boxes would be unreadable. Above this limit, unchanged hosts are omitted. */
const maxBoxes = 40
/** GitHub's limit is 500. */
const maxEdges = 200
const maxParts = 3

/** Networks are on top, and nodes with their guests below. Returns null if there are too many changes to draw. */
export function labMermaidDiagram({ networks, hosts }: TopologyDiff): string | null {
  const showsAll = hosts.length <= maxBoxes
  const marked = hosts.filter(({ mark }) => mark !== null)
  const affectedNodes = new Set(marked.map(({ name, on }) => on ?? name))
  const shown = showsAll ? hosts : hosts.filter(({ name, mark }) => mark !== null || affectedNodes.has(name))
  if (shown.length > maxBoxes) return null
  const nodes = shown.filter(({ on }) => on === null)
  const idByHost = new Map(shown.map(({ name }, index) => [name, `h${index}`]))
  const edges = networks.flatMap(({ name }, index) =>
    nodes.flatMap((node) => (node.networks.includes(name) ? [`  n${index} --- ${idByHost.get(node.name)}`] : [])),
  )
  if (edges.length > maxEdges) return null
  const box = ({ name, mark, parts }: HostInTopologyDiff) =>
    `${idByHost.get(name)}["${formatLabel(name, mark, parts)}"]`
  const lines = ['flowchart TB']
  for (const [index, { name, mark }] of networks.entries())
    lines.push(`  n${index}(["${formatLabel(name, mark, [])}"])`)
  for (const node of nodes) {
    const guests = shown.filter(({ on }) => on === node.name).map((guest) => `    ${box(guest)}`)
    // With this direction, unconnected boxes are stacked vertically.
    if (guests.length > 0) lines.push(`  subgraph ${box(node)}`, '    direction LR', ...guests, '  end')
    else lines.push(`  ${box(node)}`)
  }
  lines.push(...edges)
  const networkMarks = networks.map(({ mark }, index) => ({ id: `n${index}`, mark }))
  const marks = [...networkMarks, ...shown.map(({ name, mark }) => ({ id: idByHost.get(name), mark }))]
  for (const [kind, stroke] of Object.entries(strokes)) {
    const ids = marks.filter(({ mark }) => mark === kind).map(({ id }) => id)
    if (ids.length > 0) lines.push(`  classDef ${kind} ${stroke}`, `  class ${ids.join(',')} ${kind}`)
  }
  return `${lines.join('\n')}\n`
}

const markLabels = { added: 'new', removed: 'removed', changed: 'changed' } as const

/** Also shows the change as a word, because not every reader can distinguish the colours. */
function formatLabel(name: string, mark: TopologyChangeKind, parts: readonly string[]): string {
  if (mark === null) return escapeMermaid(name)
  const more = parts.length > maxParts ? ` and ${parts.length - maxParts} more` : ''
  const what = mark === 'changed' && parts.length > 0 ? `: ${parts.slice(0, maxParts).join(', ')}${more}` : ''
  return `${escapeMermaid(name)}<br/>${escapeMermaid(`${markLabels[mark]}${what}`)}`
}

/** Only outlines are coloured, so that they work in both light and dark themes. */
const strokes = {
  added: 'stroke:#2da44e,stroke-width:3px',
  removed: 'stroke:#e5534b,stroke-width:3px,stroke-dasharray:6 4',
  changed: 'stroke:#bf8700,stroke-width:3px',
} as const

/**
 * With more waves the chart runs top to bottom, because GitHub scales it to the page width and the text would be
 * unreadable.
 */
const maxHorizontalWaves = 4

/** Draws one box per wave. */
export function rolloutMermaidDiagram(rollout: Rollout): string {
  const rows = buildRolloutTableRows(rollout, () => null)
  const waves = rollout.waves.length
  const lines = [`flowchart ${waves > maxHorizontalWaves ? 'TB' : 'LR'}`]
  for (let wave = 1; wave <= waves; wave += 1) {
    lines.push(`  subgraph w${wave}["wave ${wave}"]`)
    for (const row of rows) if (row.wave === wave) lines.push(`    s${row.steps[0]?.id}["${formatRowLabel(row)}"]`)
    lines.push('  end')
  }
  for (let wave = 2; wave <= waves; wave += 1) lines.push(`  w${wave - 1} --> w${wave}`)
  return `${lines.join('\n')}\n`
}

function formatRowLabel({ steps, part, hosts, actions }: RolloutTableRow): string {
  const first = steps[0]!
  const more = steps.length === 1 ? '' : ` and ${steps.length - 1} more`
  const lines = [`${first.id}${more}: ${part} on ${formatHostList(hosts)}`, ...actions.slice(0, 3)]
  for (const { group, before, during, needs } of quorumsLosingVotes(first))
    lines.push(`${group} ${before} → ${during}, needs ${needs}`)
  return lines.map(escapeMermaid).join('<br/>')
}

/** Replaces every character that Mermaid or HTML could interpret with a Mermaid numeric entity, such as "#34;". */
function escapeMermaid(text: string): string {
  return escapeInvisibleChars(text).replaceAll(
    /[^\p{L}\p{N} .,:/@+\u2192_-]/gu,
    (character) => `#${character.codePointAt(0)};`,
  )
}

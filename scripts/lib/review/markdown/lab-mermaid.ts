/**
 * Draws the lab as a Mermaid flowchart for GitHub: networks on top, nodes with their guests below, and each marked with
 * its change.
 */
import type { TopologyDiff, TopologyChangeKind, HostInTopologyDiff } from './topology-diff.ts'
import { escapeMermaid } from './escape-mermaid.ts'

/** More boxes would be unreadable. Above this limit, unchanged hosts are omitted. */
const maxBoxes = 40
/** GitHub's limit is 500. */
const maxEdges = 200
const maxParts = 3

/**
 * Returns the source without a code fence, ending with a newline. Returns null if there are too many changes to draw.
 */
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
  const lines = [
    'flowchart TB',
    ...networks.map(({ name, mark }, index) => `  n${index}(["${formatLabel(name, mark, [])}"])`),
    ...nodes.flatMap((node) => nodeLines(node, shown, idByHost)),
    ...edges,
    ...styleLines([
      ...networks.map(({ mark }, index) => [`n${index}`, mark] as const),
      ...shown.map(({ name, mark }) => [idByHost.get(name) ?? '', mark] as const),
    ]),
  ]
  return `${lines.join('\n')}\n`
}

/** Draws a node as a box, or as a subgraph around its guests. */
function nodeLines(
  node: HostInTopologyDiff,
  all: readonly HostInTopologyDiff[],
  idByHost: ReadonlyMap<string, string>,
): readonly string[] {
  const guests = all.filter(({ on }) => on === node.name)
  const nodeBox = `${idByHost.get(node.name)}["${formatLabel(node.name, node.mark, node.parts)}"]`
  if (guests.length === 0) return [`  ${nodeBox}`]
  const boxes = guests.map(({ name, mark, parts }) => `    ${idByHost.get(name)}["${formatLabel(name, mark, parts)}"]`)
  // With this direction, unconnected boxes are stacked vertically.
  return [`  subgraph ${nodeBox}`, '    direction LR', ...boxes, '  end']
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

function styleLines(all: readonly (readonly [id: string, mark: TopologyChangeKind])[]): readonly string[] {
  return (['added', 'removed', 'changed'] as const).flatMap((kind) => {
    const ids = all.flatMap(([id, mark]) => (mark === kind ? [id] : []))
    return ids.length === 0 ? [] : [`  classDef ${kind} ${strokes[kind]}`, `  class ${ids.join(',')} ${kind}`]
  })
}

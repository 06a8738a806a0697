/** Draws the nodes on the management network, with their addresses and the guests inside them. */
import { listNodes, type Host, type Lab } from '../../../renderers/renderer.ts'
import {
  svgRoundedBox,
  responsiveDiagram,
  svgTextRightAligned,
  svgText,
  svgLine,
  maxUnscrolledDiagramWidthPx,
  phoneDiagramWidthPx,
  textWidthPx,
  type SvgDrawing,
} from './svg.ts'
import { docsSiteDetailPageUrl } from './links.ts'
import { html, type Markup } from './markup.ts'
import { guestsOfNode } from './host-order.ts'

const gap = 20
/** The vertical gap between a row of nodes and the network line ("rail") of the next row. */
const rowGap = 30
const padding = 16
const addressLineHeight = 19
const guestHeight = 28
/** Space above a row of nodes, for the horizontal network line ("rail") and the wires from it to the nodes. */
const railHeight = 34

/** The layout of the node columns. */
interface Grid {
  readonly columns: number
  readonly left: number
  /** Width of one node. */
  readonly width: number
  readonly right: number
}

/** The network that carries the nodes' votes, and the quorum that they vote in. */
export interface QuorumVotingNetwork {
  readonly network: string
  readonly quorum: string
}

export function physicalTopologyDiagram(lab: Lab, quorumNetwork: QuorumVotingNetwork | null): Markup {
  const nodes = listNodes(lab)
  const description = nodes.map((node) => describeNode(lab, node)).join('; ')
  const labels = { name: 'physical', title: 'The nodes and their guests', description }
  return responsiveDiagram(labels, drawGrid(lab, nodes, quorumNetwork), drawColumn(lab, nodes, quorumNetwork))
}

/** The nodes are one below the other, between the rails of the management network and the quorum network. */
function drawColumn(lab: Lab, nodes: readonly Host[], quorumNetwork: QuorumVotingNetwork | null): SvgDrawing {
  const rightRail = phoneDiagramWidthPx - 2
  const left = 14
  const right = quorumNetwork === null ? rightRail : rightRail - 12
  const content = [heading(lab, phoneDiagramWidthPx)]
  const wires: number[] = []
  let top = 30
  for (const node of nodes) {
    const height = nodeHeight(lab, node, right - left)
    const y = top + 21
    if (Object.hasOwn(node.addresses, lab.management.network)) content.push(svgLine(2, y, left, y, 'wire'))
    if (quorumNetwork !== null && Object.hasOwn(node.addresses, quorumNetwork.network))
      content.push(svgLine(right, y, rightRail, y, 'wire'))
    content.push(nodeBox(lab, node, left, top, right - left, height))
    wires.push(y)
    top += height + 12
  }
  content.push(svgLine(2, 26, 2, wires.at(-1) ?? 26, 'rail'))
  if (quorumNetwork === null) return { width: phoneDiagramWidthPx, height: top, content }
  const { network, quorum } = quorumNetwork
  content.push(
    html`${svgLine(rightRail, wires[0] ?? top, rightRail, top, 'rail')}
      <a href="${docsSiteDetailPageUrl('network', network)}"
        >${svgTextRightAligned(rightRail, top + 20, network, 'name')}</a
      >
      ${svgTextRightAligned(rightRail, top + 38, `carries the ${quorum} traffic`, 'small')}`,
  )
  return { width: phoneDiagramWidthPx, height: top + 44, content }
}

function drawGrid(lab: Lab, nodes: readonly Host[], quorumNetwork: QuorumVotingNetwork | null): SvgDrawing {
  const grid = layOutGrid(nodes.length)
  const content = [heading(lab, grid.right)]
  let top = 28
  for (let first = 0; first < nodes.length; first += grid.columns) {
    const row = nodes.slice(first, first + grid.columns)
    const height = Math.max(...row.map((node) => nodeHeight(lab, node, grid.width)))
    const next = top + railHeight + height + rowGap
    // All rows share one rail, which continues along the left edge to the next row.
    if (first + grid.columns < nodes.length) content.push(svgLine(2, top, 2, next, 'rail'))
    content.push(nodeRow(lab, row, grid, top, height))
    top = next
  }
  if (quorumNetwork !== null) {
    content.push(quorumRail(nodes, grid, top - rowGap, quorumNetwork))
    top += quorumRailHeight
  }
  return { width: grid.right + 2, height: top - rowGap + 2, content }
}

function layOutGrid(nodes: number): Grid {
  const columns = columnCount(nodes)
  const left = nodes > columns ? gap : 1
  const width = Math.min(380, Math.floor((maxUnscrolledDiagramWidthPx - 2 - left - gap * (columns - 1)) / columns))
  return { columns, left, width, right: left + columns * (width + gap) - gap }
}

function heading(lab: Lab, right: number): Markup {
  const { name, title } = lab.networks[lab.management.network] ?? { name: lab.management.network, title: '' }
  const x = textWidthPx(name, 'name') + 8
  return html`<a href="${docsSiteDetailPageUrl('network', name)}">${svgText(0, 14, name, 'name')}</a
    >${svgText(x, 14, title, 'small', right - x)}`
}

/** Space below the last row, for the quorum network's rail and its caption. */
const quorumRailHeight = 52

/** Draws wires only if there is a single row, because with several rows they would cross the boxes. */
function quorumRail(nodes: readonly Host[], grid: Grid, top: number, { network, quorum }: QuorumVotingNetwork): Markup {
  const { columns, left, width, right } = grid
  const isOneRow = nodes.length <= columns
  const last = nodes.slice(0, columns)
  const rail = top + 26
  const caption = `carries the ${quorum} traffic${isOneRow ? '' : ' between all nodes'}`
  return html`${last.map((node, column) => {
      const x = left + column * (width + gap) + width / 2
      return isOneRow && Object.hasOwn(node.addresses, network) ? svgLine(x, top, x, rail - 2, 'wire') : null
    })}
    ${svgLine(2, rail, left + (last.length - 1) * (width + gap) + width - 2, rail, 'rail')}
    <a href="${docsSiteDetailPageUrl('network', network)}">${svgText(0, rail + 22, network, 'name')}</a
    >${svgText(textWidthPx(network, 'name') + 8, rail + 22, caption, 'small', right)}`
}

function nodeRow(lab: Lab, row: readonly Host[], { left, width }: Grid, top: number, height: number): Markup {
  const columnX = (column: number) => left + column * (width + gap)
  const wired = row.map((node) => node.addresses[lab.management.network] !== undefined)
  return html`${svgLine(2, top, columnX(row.length - 1) + width - 2, top, 'rail')}
  ${row.map((node, column) => [
    wired[column] === true
      ? svgLine(columnX(column) + width / 2, top + 2, columnX(column) + width / 2, top + railHeight, 'wire')
      : null,
    nodeBox(lab, node, columnX(column), top + railHeight, width, height),
  ])}`
}

/** A few nodes share one row. More are split into rows that leave room for their addresses. */
function columnCount(nodes: number): number {
  if (nodes <= 4) return Math.max(1, nodes)
  return nodes <= 6 || nodes === 9 ? 3 : Math.min(5, Math.ceil(nodes / Math.ceil(nodes / 5)))
}

function nodeBox(lab: Lab, node: Host, x: number, y: number, width: number, height: number): Markup {
  const inside = width - 2 * padding
  const attachments = physicalAddressLabels(lab, node)
  const guests = guestsOfNode(lab, node)
  const columns = guestColumns(guests.length, width)
  const guestWidth = (inside - (columns - 1) * 8) / columns
  const first = y + 52 + attachments.length * addressLineHeight + 10
  return html`${svgRoundedBox(x, y, width, height, 'box')}
    <a href="${docsSiteDetailPageUrl('host', node.name)}"
      >${svgText(x + padding, y + 26, node.name, 'name', inside / 2)}</a
    >
    ${svgText(x + padding, y + 44, node.title === node.name ? '' : node.title, 'small', inside)}
    ${attachments.map((attachment, index) => svgText(x + padding, y + 66 + index * addressLineHeight, attachment, 'address', inside))}
    ${guests.map((guest, index) => {
      const at = x + padding + (index % columns) * (guestWidth + 8)
      return guestBox(guest, at, first + Math.floor(index / columns) * (guestHeight + 6), guestWidth)
    })}`
}

function guestBox(guest: Host, x: number, y: number, width: number): Markup {
  const caption = `${guest.guest?.type ?? ''} ${guest.guest?.vmid ?? ''}`
  const maxWidth = width - 20
  const used = Math.min(maxWidth, textWidthPx(guest.name, 'plain'))
  const rest = maxWidth - used - 8
  return html`<a href="${docsSiteDetailPageUrl('host', guest.name)}"
      >${svgRoundedBox(x, y, width, guestHeight, 'chip')}${svgText(x + 10, y + 18.5, guest.name, 'plain', maxWidth)}</a
    >${rest > textWidthPx(caption, 'small') ? svgTextRightAligned(x + width - 10, y + 18.5, caption, 'small') : null}`
}

function nodeHeight(lab: Lab, node: Host, width: number): number {
  const guests = guestsOfNode(lab, node).length
  const rows = Math.ceil(guests / guestColumns(guests, width))
  const guestsHeight = rows === 0 ? 12 : 10 + rows * (guestHeight + 6) + 8
  return 52 + physicalAddressLabels(lab, node).length * addressLineHeight + guestsHeight
}

function guestColumns(guests: number, width: number): number {
  return guests > 3 && width >= 330 ? 2 : 1
}

/** For example "eno1  198.51.100.11". Only physical networks are included. */
function physicalAddressLabels(lab: Lab, node: Host): readonly string[] {
  const isMain = (network: string) => network === lab.management.network
  return Object.values(node.addresses)
    .filter(({ network }) => lab.networks[network]?.carrier === 'physical')
    .toSorted((a, b) => Number(isMain(b.network)) - Number(isMain(a.network)))
    .flatMap(({ network, port, addresses }) => {
      const where = isMain(network) ? '' : ` (${network})`
      return addresses.map(({ ip }) => `${port ?? network}  ${ip}${where}`)
    })
}

function describeNode(lab: Lab, node: Host): string {
  const guests = guestsOfNode(lab, node).map(({ name }) => name)
  return `${node.name} runs ${guests.length === 0 ? 'no guests' : guests.join(', ')}`
}

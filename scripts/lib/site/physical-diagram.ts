/** The machines: nodes on the network by which they are reached, with their addresses, and the guests inside of them. */
import { nodesIn, type Host, type Lab } from '../../../renderers/renderer.ts'
import { box, diagram, ending, label, line, pageWidth, widthOf } from './drawing.ts'
import { pageOf } from './links.ts'
import { html, type Markup } from './markup.ts'
import { guestsOn } from './standing.ts'

const gap = 20
/** Between a row of nodes and the next one's rail. */
const rowGap = 30
const padding = 16
const addressLine = 19
const guestHeight = 28
/** Above a row of nodes: the rail, and the wires that go down from it. */
const railRoom = 34

/** Where a column of nodes stands. */
interface Grid {
  readonly columns: number
  readonly left: number
  /** Of a node. */
  readonly width: number
  readonly right: number
}

/** What the nodes vote by, and the quorum that they vote in. */
export interface Votes {
  readonly network: string
  readonly quorum: string
}

export function physicalDiagram(lab: Lab, votes: Votes | null): Markup {
  const nodes = nodesIn(lab)
  const grid = gridFor(nodes.length)
  const rows = Array.from({ length: Math.ceil(nodes.length / grid.columns) }, (_, row) =>
    nodes.slice(row * grid.columns, (row + 1) * grid.columns),
  )
  const content = [heading(lab, grid)]
  let top = 28
  for (const [index, row] of rows.entries()) {
    const height = Math.max(...row.map((node) => heightOf(lab, node, grid.width)))
    const next = top + railRoom + height + rowGap
    // One rail for all: it goes on to the next row along the edge.
    if (index < rows.length - 1) content.push(line(2, top, 2, next, 'rail'))
    content.push(nodeRow(lab, row, grid, top, height))
    top = next
  }
  const voting = votes === null ? null : votesRail(nodes, grid, top - rowGap, votes)
  if (voting !== null) {
    content.push(voting)
    top += votesRoom
  }
  const description = nodes.map((node) => described(lab, node)).join('; ')
  return diagram(
    { name: 'physical', title: 'The nodes and their guests', description },
    { width: grid.right + 2, height: top - rowGap + 2, content },
  )
}

function gridFor(nodes: number): Grid {
  const columns = columnsFor(nodes)
  const left = nodes > columns ? gap : 1
  const width = Math.min(380, Math.floor((pageWidth - 2 - left - gap * (columns - 1)) / columns))
  return { columns, left, width, right: left + columns * (width + gap) - gap }
}

function heading(lab: Lab, { right }: Grid): Markup {
  const { name, title } = lab.networks[lab.management.network] ?? { name: lab.management.network, title: '' }
  const x = widthOf(name, 'name') + 8
  return html`<a href="${pageOf('network', name)}">${label(0, 14, name, 'name')}</a
    >${label(x, 14, title, 'small', right - x)}`
}

/** Below the last row: the rail, and what it is. */
const votesRoom = 52

/** Wires lead to it from a single row only: through several they would cross the boxes. */
function votesRail(nodes: readonly Host[], grid: Grid, top: number, { network, quorum }: Votes): Markup {
  const { columns, left, width, right } = grid
  const isOneRow = nodes.length <= columns
  const last = nodes.slice(0, columns)
  const rail = top + 26
  const about = `carries the votes of ${quorum}${isOneRow ? '' : ' between all of them'}`
  return html`${last.map((node, column) => {
      const x = left + column * (width + gap) + width / 2
      return isOneRow && Object.hasOwn(node.addresses, network) ? line(x, top, x, rail - 2, 'wire') : null
    })}
    ${line(2, rail, left + (last.length - 1) * (width + gap) + width - 2, rail, 'rail')}
    <a href="${pageOf('network', network)}">${label(0, rail + 22, network, 'name')}</a
    >${label(widthOf(network, 'name') + 8, rail + 22, about, 'small', right)}`
}

function nodeRow(lab: Lab, row: readonly Host[], { left, width }: Grid, top: number, height: number): Markup {
  const xOf = (column: number) => left + column * (width + gap)
  const wired = row.map((node) => node.addresses[lab.management.network] !== undefined)
  return html`${line(2, top, xOf(row.length - 1) + width - 2, top, 'rail')}
  ${row.map((node, column) => [
    wired[column] === true
      ? line(xOf(column) + width / 2, top + 2, xOf(column) + width / 2, top + railRoom, 'wire')
      : null,
    nodeBox(lab, node, xOf(column), top + railRoom, width, height),
  ])}`
}

/** Few nodes stand side by side; many in rows that leave room for their addresses. */
function columnsFor(nodes: number): number {
  if (nodes <= 4) return Math.max(1, nodes)
  return nodes <= 6 || nodes === 9 ? 3 : Math.min(5, Math.ceil(nodes / Math.ceil(nodes / 5)))
}

function nodeBox(lab: Lab, node: Host, x: number, y: number, width: number, height: number): Markup {
  const inside = width - 2 * padding
  const attachments = attachmentsOf(lab, node)
  const guests = guestsOn(lab, node)
  const columns = guestColumns(guests.length, width)
  const guestWidth = (inside - (columns - 1) * 8) / columns
  const first = y + 52 + attachments.length * addressLine + 10
  return html`${box(x, y, width, height, 'box')}
    <a href="${pageOf('host', node.name)}">${label(x + padding, y + 26, node.name, 'name', inside / 2)}</a>
    ${label(x + padding, y + 44, node.title === node.name ? '' : node.title, 'small', inside)}
    ${attachments.map((attachment, index) => label(x + padding, y + 66 + index * addressLine, attachment, 'address', inside))}
    ${guests.map((guest, index) => {
      const at = x + padding + (index % columns) * (guestWidth + 8)
      return guestBox(guest, at, first + Math.floor(index / columns) * (guestHeight + 6), guestWidth)
    })}`
}

function guestBox(guest: Host, x: number, y: number, width: number): Markup {
  const about = `${guest.guest?.type ?? ''} ${guest.guest?.vmid ?? ''}`
  const room = width - 20
  const used = Math.min(room, widthOf(guest.name, 'plain'))
  const rest = room - used - 8
  return html`<a href="${pageOf('host', guest.name)}"
      >${box(x, y, width, guestHeight, 'chip')}${label(x + 10, y + 18.5, guest.name, 'plain', room)}</a
    >${rest > widthOf(about, 'small') ? ending(x + width - 10, y + 18.5, about, 'small') : null}`
}

function heightOf(lab: Lab, node: Host, width: number): number {
  const guests = guestsOn(lab, node).length
  const rows = Math.ceil(guests / guestColumns(guests, width))
  return 52 + attachmentsOf(lab, node).length * addressLine + (rows === 0 ? 12 : 10 + rows * (guestHeight + 6) + 8)
}

function guestColumns(guests: number, width: number): number {
  return guests > 3 && width >= 300 ? 2 : 1
}

/** "eno1  198.51.100.11", of the networks that need a cable. */
function attachmentsOf(lab: Lab, node: Host): readonly string[] {
  const isMain = (network: string) => network === lab.management.network
  return Object.values(node.addresses)
    .filter(({ network }) => lab.networks[network]?.carrier === 'physical')
    .toSorted((a, b) => Number(isMain(b.network)) - Number(isMain(a.network)))
    .flatMap(({ network, port, addresses }) => {
      const where = isMain(network) ? '' : ` (${network})`
      return addresses.map(({ ip }) => `${port ?? network}  ${ip}${where}`)
    })
}

function described(lab: Lab, node: Host): string {
  const guests = guestsOn(lab, node).map(({ name }) => name)
  return `${node.name} carries ${guests.length === 0 ? 'no guests' : guests.join(', ')}`
}

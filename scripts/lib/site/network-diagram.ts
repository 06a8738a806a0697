/** The networks: each a bar from top to bottom, each host a line that ends in the networks it stands in. Many hosts make it long, never wide. */
import type { Host, Lab, Network } from '../../../renderers/renderer.ts'
import { standingIn } from '../analysis/standing-in.ts'
import { grouped } from '../rollout/grouped.ts'
import { diagram, label, line, pageWidth, widthOf } from './drawing.ts'
import { pageOf } from './links.ts'
import { html, type Markup } from './markup.ts'
import { nodesWithGuests } from './standing.ts'

const rowHeight = 26
const head = 74
const indent = 18

interface Column {
  readonly network: Network
  /** Of its bar. */
  readonly x: number
  readonly room: number
}

export function networkDiagram(lab: Lab): Markup {
  const hosts = nodesWithGuests(lab)
  const first = 30 + Math.max(90, ...hosts.map((host) => widthOf(host.name, 'plain') + indent))
  const columns = columnsFrom(first, lab)
  const moving = columns.flatMap(({ network }) => movingIn(network))
  const attachmentsOf = (host: Host) => Object.keys(host.addresses)
  const standing = grouped(
    hosts.flatMap((host) => attachmentsOf(host).map((network) => ({ network, host: host.name }))),
    ({ network }) => network,
  )
  const byName = new Map(columns.map((column) => [column.network.name, column]))
  const columnsOf = (host: Host) =>
    attachmentsOf(host)
      .flatMap((name) => byName.get(name) ?? [])
      .toSorted((a, b) => a.x - b.x)
  const bottom = head + (hosts.length + moving.length) * rowHeight
  const last = columns.at(-1)
  return diagram(
    {
      name: 'networks',
      title: 'The networks and their hosts',
      description: columns.map(({ network: { name } }) => described(name, standing.get(name) ?? [])).join('; '),
    },
    {
      width: last === undefined ? first : last.x + last.room,
      height: bottom + 8,
      content: [
        hosts.map((host, index) => wire(host, head + (index + 0.5) * rowHeight, columnsOf(host))),
        columns.map((column) => bar(column, bottom)),
        hosts.map((host, index) => attachments(host, head + (index + 0.5) * rowHeight, columnsOf(host))),
        moving.map((each, index) => movingRow(each, head + (hosts.length + index + 0.5) * rowHeight, columns)),
      ],
    },
  )
}

/** Each as wide as what stands beside its bar, and a little wider where the page has room. */
function columnsFrom(left: number, lab: Lab): readonly Column[] {
  const networks = Object.values(lab.networks)
  const widths = networks.map((network) => {
    const texts = standingIn(lab, network.name).map((host) => widthOf(attachmentOf(host, network), 'address'))
    return 34 + Math.max(120, widthOf(subnetsOf(network), 'address'), widthOf(network.name, 'name'), ...texts)
  })
  const rest = pageWidth - left - widths.reduce((sum, width) => sum + width, 0)
  const more = Math.max(0, Math.min(110, Math.floor(rest / networks.length)))
  let x = left
  return networks.map((network, index) => {
    const room = (widths[index] ?? 0) + more
    const column = { network, x, room }
    x += room
    return column
  })
}

function bar({ network, x, room }: Column, bottom: number): Markup {
  const isCarried = network.carrier !== 'physical'
  const carrier = isCarried ? `carried by ${network.carrier}` : 'physical'
  return html`<a href="${pageOf('network', network.name)}">${label(x - 4, 16, network.name, 'name', room - 10)}</a>
    ${label(x - 4, 34, subnetsOf(network), 'address', room - 10)} ${label(x - 4, 51, carrier, 'small', room - 10)}
    ${line(x, head - 8, x, bottom, isCarried ? 'rail carried' : 'rail')}`
}

/** `columns`: those of the networks that the host stands in. */
function wire(host: Host, y: number, columns: readonly Column[]): Markup {
  const isGuest = host.guest !== null
  const last = columns.at(-1)
  const start = (isGuest ? indent : 0) + widthOf(host.name, 'plain') + 8
  return html`<a href="${pageOf('host', host.name)}"
      >${label(isGuest ? indent : 0, y + 4.5, host.name, isGuest ? 'plain' : 'name')}</a
    >${last === undefined ? null : line(start + (isGuest ? 0 : 10), y, last.x, y, 'wire')}`
}

function attachments(host: Host, y: number, columns: readonly Column[]): readonly Markup[] {
  return columns.flatMap(({ network, x, room }) => [
    dot(x, y),
    backed(x + 12, y, attachmentOf(host, network), room - 22),
  ])
}

/** Text over a wire, which is hidden behind it. */
function backed(x: number, y: number, text: string, room: number): Markup {
  const width = Math.min(room, widthOf(text, 'address'))
  return html`<rect x="${x - 3}" y="${y - 9}" width="${width + 6}" height="18" class="ground" />
    ${label(x, y + 4, text, 'address', room)}`
}

function dot(x: number, y: number): Markup {
  return html`<circle cx="${x}" cy="${y}" r="5" class="dot" />`
}

/** "10.0.0.11", "198.51.100.11 +1" */
function attachmentOf(host: Host, { name }: Network): string {
  const [first, ...more] = host.addresses[name]?.addresses ?? []
  if (first === undefined) return ''
  return more.length === 0 ? first.ip : `${first.ip} +${more.length}`
}

function subnetsOf({ subnets }: Network): string {
  const [first, ...more] = subnets
  if (first === undefined) return 'a subnet per host'
  return more.length === 0 ? first : `${first} +${more.length}`
}

interface Moving {
  readonly network: string
  readonly name: string
  readonly addresses: readonly string[]
}

function movingIn({ name, router, virtual = {} }: Network): readonly Moving[] {
  const all = [['router', router] as const, ...Object.entries(virtual)]
  return all.flatMap(([what, addresses]) => (addresses.length === 0 ? [] : [{ network: name, name: what, addresses }]))
}

function movingRow({ network, name, addresses }: Moving, y: number, columns: readonly Column[]): Markup {
  const column = columns.find((each) => each.network.name === network)
  const [first = '', ...more] = addresses
  const text = more.length === 0 ? first : `${first} +${more.length}`
  return html`${label(0, y + 4.5, `${name}, moves`, 'small')}
  ${
    column === undefined
      ? null
      : [
          html`<circle cx="${column.x}" cy="${y}" r="5" class="dot moving" />`,
          backed(column.x + 12, y, text, column.room - 22),
        ]
  }`
}

function described(network: string, there: readonly { readonly host: string }[]): string {
  return `${network}: ${there.length === 0 ? 'nobody' : there.map(({ host }) => host).join(', ')}`
}

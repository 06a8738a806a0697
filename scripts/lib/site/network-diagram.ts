/**
 * Draws each network as a vertical bar, and each host as a horizontal line that meets its networks. More hosts make the
 * diagram longer, never wider. On a phone, the networks are one below the other.
 */
import type { Host, Lab, Network } from '../../../renderers/renderer.ts'
import { hostsInNetwork } from '../analysis/address-plan.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import {
  responsiveDiagram,
  svgText,
  svgLine,
  maxUnscrolledDiagramWidthPx,
  phoneDiagramWidthPx,
  textWidthPx,
  type SvgDrawing,
} from './svg.ts'
import { docsSiteDetailPageUrl } from './links.ts'
import { html, type Markup } from './markup.ts'
import { hostsGroupedByNode } from './host-order.ts'

const rowHeight = 26
const headerHeight = 74
const indent = 18

interface Column {
  readonly network: Network
  /** The horizontal position of the network's bar. */
  readonly x: number
  readonly room: number
}

export function networkDiagramSvg(lab: Lab): Markup {
  const hosts = hostsGroupedByNode(lab)
  const first = 30 + Math.max(90, ...hosts.map((host) => textWidthPx(host.name, 'plain') + indent))
  const columns = layOutColumns(first, lab)
  const virtualIps = columns.flatMap(({ network }) => listVirtualIps(network))
  const attachments = hosts.flatMap((host) => Object.keys(host.addresses).map((network) => ({ network, host })))
  const byNetwork = Map.groupBy(attachments, ({ network }) => network)
  const listMembers = ({ name }: Network) => (byNetwork.get(name) ?? []).map(({ host }) => host)
  const byName = new Map(columns.map((column) => [column.network.name, column]))
  const hostColumns = (host: Host) =>
    Object.keys(host.addresses)
      .flatMap((name) => byName.get(name) ?? [])
      .toSorted((a, b) => a.x - b.x)
  const bottom = headerHeight + (hosts.length + virtualIps.length) * rowHeight
  const last = columns.at(-1)
  const rowY = (index: number) => headerHeight + (index + 0.5) * rowHeight
  const content = [
    hosts.map((host, index) => hostLine(host, rowY(index), hostColumns(host))),
    columns.map((column) => networkBar(column, 0, bottom)),
    hosts.map((host, index) => addressMarkers(host, rowY(index), hostColumns(host))),
    virtualIps.map((entry, index) => virtualIpRow(entry, rowY(hosts.length + index), byName.get(entry.network)!)),
  ]
  const description = columns.map(({ network }) => describeNetwork(network.name, listMembers(network))).join('; ')
  const labels = { name: 'networks', title: 'The networks and their hosts', description }
  const wide = { width: last === undefined ? first : last.x + last.room, height: bottom + 8, content }
  return responsiveDiagram(labels, wide, drawNetworksInColumn(lab, listMembers))
}

function drawNetworksInColumn(lab: Lab, listMembers: (network: Network) => readonly Host[]): SvgDrawing {
  const barX = 8
  const nameX = barX + 16
  const content: Markup[] = []
  let top = 0
  for (const network of Object.values(lab.networks)) {
    const members = listMembers(network)
    const virtualIps = listVirtualIps(network)
    const addresses = [...members.map((host) => addressLabel(host, network)), ...virtualIps.map(({ label }) => label)]
    const addressWidth = Math.min(210, Math.max(150, ...addresses.map((text) => textWidthPx(text, 'address'))))
    const addressX = phoneDiagramWidthPx - addressWidth
    const room = addressX - nameX - 8
    const rowY = (index: number) => top + headerHeight + (index + 0.5) * rowHeight
    const bottom = top + headerHeight + addresses.length * rowHeight
    content.push(networkBar({ network, x: barX, room: phoneDiagramWidthPx }, top, bottom))
    for (const [index, { name, guest }] of members.entries()) {
      const offset = guest === null ? 0 : indent / 2
      const label = svgText(nameX + offset, rowY(index) + 4.5, name, guest === null ? 'name' : 'plain', room - offset)
      content.push(dot(barX, rowY(index)), html`<a href="${docsSiteDetailPageUrl('host', name)}">${label}</a>`)
    }
    for (const [index, { name }] of virtualIps.entries()) {
      const y = rowY(members.length + index)
      content.push(dot(barX, y, 'dot moving'), svgText(nameX, y + 4.5, `${name} (VIP)`, 'small', room))
    }
    for (const [index, text] of addresses.entries())
      content.push(svgText(addressX, rowY(index) + 4, text, 'address', addressWidth))
    top = bottom + 24
  }
  return { width: phoneDiagramWidthPx, height: Math.max(0, top - 16), content }
}

/** Each column is as wide as the labels next to its bar, and slightly wider if the page has room. */
function layOutColumns(left: number, lab: Lab): readonly Column[] {
  const networks = Object.values(lab.networks)
  const widths = networks.map((network) => {
    const texts = [
      subnetLabel(network),
      ...hostsInNetwork(lab, network.name).map((host) => addressLabel(host, network)),
    ]
    return 34 + Math.max(120, textWidthPx(network.name, 'name'), ...texts.map((text) => textWidthPx(text, 'address')))
  })
  const rest = maxUnscrolledDiagramWidthPx - left - sumBy(widths, (width) => width)
  const more = Math.max(0, Math.min(110, Math.floor(rest / networks.length)))
  let x = left
  return networks.map((network, index) => {
    const room = (widths[index] ?? 0) + more
    const column = { network, x, room }
    x += room
    return column
  })
}

function networkBar({ network, x, room }: Column, top: number, bottom: number): Markup {
  const isCarried = network.carrier !== 'physical'
  const carrier = isCarried ? `over ${network.carrier}` : 'physical'
  return html`<a href="${docsSiteDetailPageUrl('network', network.name)}"
      >${svgText(x - 4, top + 16, network.name, 'name', room - 10)}</a
    >
    ${svgText(x - 4, top + 34, subnetLabel(network), 'address', room - 10)}
    ${svgText(x - 4, top + 51, carrier, 'small', room - 10)}
    ${svgLine(x, top + headerHeight - 8, x, bottom, isCarried ? 'rail carried' : 'rail')}`
}

/** `columns` are those of the networks that the host is attached to. */
function hostLine(host: Host, y: number, columns: readonly Column[]): Markup {
  const isGuest = host.guest !== null
  const last = columns.at(-1)
  const start = (isGuest ? indent : 0) + textWidthPx(host.name, 'plain') + 8
  return html`<a href="${docsSiteDetailPageUrl('host', host.name)}"
      >${svgText(isGuest ? indent : 0, y + 4.5, host.name, isGuest ? 'plain' : 'name')}</a
    >${last === undefined ? null : svgLine(start + (isGuest ? 0 : 10), y, last.x, y, 'wire')}`
}

function addressMarkers(host: Host, y: number, columns: readonly Column[]): readonly Markup[] {
  return columns.flatMap(({ network, x, room }) => [
    dot(x, y),
    labelWithBackground(x + 12, y, addressLabel(host, network), room - 22),
  ])
}

/** Draws text on a background that hides the line behind it. */
function labelWithBackground(x: number, y: number, text: string, room: number): Markup {
  const width = Math.min(room, textWidthPx(text, 'address'))
  return html`<rect x="${x - 3}" y="${y - 9}" width="${width + 6}" height="18" class="ground" />
    ${svgText(x, y + 4, text, 'address', room)}`
}

function dot(x: number, y: number, kind = 'dot'): Markup {
  return html`<circle cx="${x}" cy="${y}" r="5" class="${kind}" />`
}

/** For example "10.0.0.11" or "198.51.100.11 +1". */
function addressLabel(host: Host, { name }: Network): string {
  const ips = host.addresses[name]?.addresses.map(({ ip }) => ip) ?? []
  return ips.length === 0 && host.addresses[name]?.byDhcp === true ? 'DHCP' : abbreviate(ips)
}

function subnetLabel({ subnets }: Network): string {
  return subnets.length === 0 ? 'a subnet per host' : abbreviate(subnets)
}

function abbreviate([first = '', ...more]: readonly string[]): string {
  return more.length === 0 ? first : `${first} +${more.length}`
}

interface VirtualIp {
  readonly network: string
  readonly name: string
  readonly label: string
}

function listVirtualIps({ name: network, router, virtual = {} }: Network): readonly VirtualIp[] {
  const all = [['router', router] as const, ...Object.entries(virtual)]
  return all.filter(([, ips]) => ips.length > 0).map(([name, ips]) => ({ network, name, label: abbreviate(ips) }))
}

function virtualIpRow({ name, label }: VirtualIp, y: number, { x, room }: Column): Markup {
  return html`${svgText(0, y + 4.5, `${name} (VIP)`, 'small')}
  ${[dot(x, y, 'dot moving'), labelWithBackground(x + 12, y, label, room - 22)]}`
}

function describeNetwork(network: string, members: readonly Host[]): string {
  return `${network}: ${members.length === 0 ? 'no hosts' : members.map(({ name }) => name).join(', ')}`
}

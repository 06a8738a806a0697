/** Draws each service with its groups, their hosts, how many have to be up, and their virtual IPs. */
import type { Lab } from '../../../renderers/renderer.ts'
import {
  svgRoundedBox,
  wrapDrawingInScrollableSvg,
  svgText,
  svgLine,
  maxUnscrolledDiagramWidthPx,
  estimateTextWidthPx,
} from './svg.ts'
import { docsSiteDetailPageUrl } from './links.ts'
import { html, type Markup } from './markup.ts'
import {
  failoverIpsOfAvailabilityGroup,
  hostsOfAvailabilityGroup,
  describeMinimumMembersUp,
  type DocsSiteServiceOverview,
} from './service-overview.ts'

const leftMargin = 210
const rightMargin = 250
const chipHeight = 26
const lineHeight = chipHeight + 8

interface DiagramRow {
  readonly title: string
  readonly hosts: readonly string[]
  readonly rule: string
  readonly addresses: readonly string[]
}

export function serviceRedundancyDiagramSvg(lab: Lab, services: readonly DocsSiteServiceOverview[]): Markup {
  const content: Markup[] = []
  let y = 1
  for (const service of services) {
    content.push(svgLine(0, y, maxUnscrolledDiagramWidthPx, y, 'wire'))
    const rows = serviceRows(lab, service)
    for (const [index, row] of rows.entries()) {
      const drawn = drawRow(service.name, row, index === 0, y + 10)
      content.push(drawn.content)
      y = drawn.bottom
    }
    y += 10
  }
  const description = services.map(({ name, hosts }) => `${name} on ${hosts.join(', ')}`).join('; ')
  return wrapDrawingInScrollableSvg(
    { name: 'services', title: 'The services and the hosts that they run on', description },
    { width: maxUnscrolledDiagramWidthPx, height: y + 2, content },
  )
}

function serviceRows(lab: Lab, { hosts, groups }: DocsSiteServiceOverview): readonly DiagramRow[] {
  if (groups.length === 0) return [{ title: '', hosts, rule: 'independent hosts', addresses: [] }]
  return groups.map((group) => ({
    title: group.id.split('.').slice(1).join('.'),
    hosts: hostsOfAvailabilityGroup(lab, group),
    rule: describeMinimumMembersUp(group),
    addresses: failoverIpsOfAvailabilityGroup(group),
  }))
}

function drawRow(service: string, row: DiagramRow, isFirst: boolean, y: number) {
  const baseline = y + 18
  const name = isFirst
    ? html`<a href="${docsSiteDetailPageUrl('service', service)}">${svgText(0, baseline, service, 'name')}</a>`
    : null
  const start = estimateTextWidthPx(service, 'name') + 8
  const title = row.title === '' ? null : svgText(start, baseline, row.title, 'small', leftMargin - start - 8)
  const chips: Markup[] = []
  let x = leftMargin
  let top = y
  const placeChip = (width: number) => {
    if (x > leftMargin && x + width > maxUnscrolledDiagramWidthPx - rightMargin) {
      x = leftMargin
      top += lineHeight
    }
    const at = { x, y: top }
    x += width + 8
    return at
  }
  for (const address of row.addresses) {
    const width = estimateTextWidthPx(address, 'address') + 20
    const at = placeChip(width)
    chips.push(
      html`${svgRoundedBox(at.x, at.y, width, chipHeight, 'chosen')}${svgText(at.x + 10, at.y + 17.5, address, 'address')}`,
    )
  }
  for (const host of row.hosts) {
    const width = estimateTextWidthPx(host, 'plain') + 20
    const at = placeChip(width)
    const chip = html`${svgRoundedBox(at.x, at.y, width, chipHeight, 'chip')}${svgText(at.x + 10, at.y + 17.5, host, 'plain')}`
    chips.push(html`<a href="${docsSiteDetailPageUrl('host', host)}">${chip}</a>`)
  }
  const rule = svgText(maxUnscrolledDiagramWidthPx - rightMargin + 16, baseline, row.rule, 'small', rightMargin - 16)
  return { content: html`${name}${title}${chips}${rule}`, bottom: top + lineHeight }
}

/** An HTML table of the ports that the services declare, and of the sources that may reach them. */
import type { Flow, Traffic } from '../../../renderers/renderer.ts'
import { htmlLinkToDetailPage, htmlLinksToDetailPages } from './links.ts'
import type { Markup, HtmlTemplateValue } from './markup.ts'
import { htmlPlainList, htmlTable } from './table.ts'

/** Longer lists are shown as a count. */
const maxNames = 8

export function openPortsHtmlTable(flows: readonly Flow[]): Markup {
  const rows = flows.map((flow): readonly HtmlTemplateValue[] => [
    flow.title,
    htmlPlainList(flow.traffic.map(trafficText)),
    flow.network === null ? 'any' : htmlLinkToDetailPage('network', flow.network),
    flow.to.length > maxNames ? `${flow.to.length} hosts` : htmlLinksToDetailPages('host', flow.to),
    flow.forwarded === undefined ? sourceText(flow) : `${sourceText(flow.forwarded)}, via ${flow.forwarded.via}`,
  ])
  return htmlTable({ label: 'Ports', kind: 'sortable' }, ['Purpose', 'Port', 'Network', 'Destination', 'Source'], rows)
}

/** For example "tcp 80, 443", "udp 5405–5412" or "vrrp". */
function trafficText(traffic: Traffic): string {
  if (!('ports' in traffic)) return traffic.protocol
  const ports = traffic.ports.map((port) => (typeof port === 'number' ? `${port}` : `${port[0]}–${port[1]}`))
  return `${traffic.protocol} ${ports.join(', ')}`
}

function sourceText({ from }: Pick<Flow, 'from'>): string {
  if (from === null) return 'anywhere'
  return from.length > maxNames ? `${from.length} addresses` : from.join(', ')
}

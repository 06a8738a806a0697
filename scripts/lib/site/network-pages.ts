/** One page per network, with the service that carries the network, its hosts and its open ports. */
import type { Lab, Network } from '../../../renderers/renderer.ts'
import { hostsInNetwork } from '../analysis/address-plan.ts'
import type { DocsSiteInputData } from './site-data.ts'
import { htmlLinkToDetailPage, docsSiteDetailPageUrl } from './links.ts'
import { html, type Markup, type HtmlTemplateValue } from './markup.ts'
import { networkDiagramSvg } from './network-diagram.ts'
import type { DocsSitePageContent } from './page-layout.ts'
import { openPortsHtmlTable } from './port-table.ts'
import { htmlDefinitionList, monospaceSpan, htmlPlainList, htmlTable } from './table.ts'

/** Shows the network diagram and a table of all networks. */
export function networkListHtmlPage({ lab }: DocsSiteInputData): DocsSitePageContent {
  const rows = Object.values(lab.networks).map((network): readonly HtmlTemplateValue[] => [
    htmlLinkToDetailPage('network', network.name),
    network.title,
    carrierLink(lab, network),
    htmlPlainList(network.subnets.map(monospaceSpan)),
    hostsInNetwork(lab, network.name).length,
  ])
  const content = html`<h1>Networks</h1>
    ${networkDiagramSvg(lab)}
    ${htmlTable({ label: 'Networks', kind: 'sortable' }, ['Network', 'Description', 'Carrier', 'Subnets', 'Hosts'], rows)}`
  return { file: 'networks.html', title: 'Networks', content }
}

export function networkDetailHtmlPage({ lab }: DocsSiteInputData, network: Network): DocsSitePageContent {
  const { name, title, subnets, router, virtual = {}, bridge, mtu } = network
  const virtualIps = Object.entries({ router, ...virtual }).filter(([, addresses]) => addresses.length > 0)
  const flows = (lab.flows ?? []).filter((flow) => flow.network === name)
  const rows = hostsInNetwork(lab, name).map((host): readonly HtmlTemplateValue[] => {
    const attachment = host.addresses[name]
    return [
      htmlLinkToDetailPage('host', host.name),
      host.title,
      attachment?.addresses.length === 0
        ? 'DHCP'
        : htmlPlainList((attachment?.addresses ?? []).map(({ ip, prefix }) => monospaceSpan(`${ip}/${prefix}`))),
      attachment?.port ?? network.interface ?? '',
    ]
  })
  const content = html`<h1>${name}</h1>
    <p class="lead">${title}</p>
    ${htmlDefinitionList([
      ['Carrier', carrierLink(lab, network)],
      ['Subnets', subnets.length === 0 ? 'a separate subnet per host' : htmlPlainList(subnets.map(monospaceSpan))],
      ...virtualIps.map(
        ([what, addresses]) => [`Virtual IP: ${what}`, htmlPlainList(addresses.map(monospaceSpan))] as const,
      ),
      ['Bridge', bridge],
      ['VLAN', network.vlan ?? null],
      ['Gateway', network.gateway === undefined ? null : htmlPlainList(network.gateway.map(monospaceSpan))],
      ['MTU', mtu],
      ['Free addresses', html`<a href="addresses.html#${name}">address plan</a>`],
    ])}
    <h2>Hosts</h2>
    ${htmlTable({ label: 'Hosts', kind: 'sortable' }, ['Host', 'Description', 'Address', 'Interface'], rows)}
    ${
      flows.length === 0
        ? null
        : html`<h2>Open ports</h2>
            ${openPortsHtmlTable(flows)}`
    }`
  return { file: `network-${name}.html`, title: name, navSection: 'networks.html', content }
}

function carrierLink({ services }: Lab, { carrier }: Network): Markup {
  return Object.hasOwn(services, carrier)
    ? html`<a href="${docsSiteDetailPageUrl('service', carrier)}">${carrier}</a>`
    : html`${carrier}`
}

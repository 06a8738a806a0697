/** The pages about networks: their hosts and open ports, and the addresses and IDs that are used or free. */
import type { Lab, Network, Flow, Traffic } from '../../../renderers/renderer.ts'
import {
  hostsInNetwork,
  listSubnetAddressUsage,
  listServiceConfigValues,
  type IpAddressUsageBlock,
} from '../analysis/address-plan.ts'
import { listAllowedNetworkFlows } from '../analysis/reachability.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { pageLink, docsSiteDetailPageUrl, pageLinks, settingLabel } from './links.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'
import { networkDiagramSvg } from './network-diagram.ts'
import { htmlDefinitionList, monospaceSpan, htmlPlainList, htmlTable, addressList } from './table.ts'

/** Shows the network diagram and a table of all networks. */
export function networkListHtmlPage({ lab }: SiteData): SitePage {
  const rows = Object.values(lab.networks).map((network) => [
    pageLink('network', network.name),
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

export function networkDetailHtmlPage({ lab }: SiteData, network: Network): SitePage {
  const { name, title, subnets, router, virtual = {}, bridge, mtu } = network
  const virtualIps = Object.entries({ router, ...virtual }).filter(([, addresses]) => addresses.length > 0)
  const flows = (lab.flows ?? []).filter((flow) => flow.network === name)
  const rows = hostsInNetwork(lab, name).map((host) => {
    const { addresses, port } = host.addresses[name]!
    return [pageLink('host', host.name), host.title, addressList(addresses), port ?? network.interface ?? '']
  })
  const content = html`<h1>${name}</h1>
    <p class="lead">${title}</p>
    ${htmlDefinitionList([
      ['Carrier', carrierLink(lab, network)],
      ['Subnets', subnets.length === 0 ? 'a separate subnet per host' : htmlPlainList(subnets.map(monospaceSpan))],
      ...virtualIps.map(([what, ips]) => [`Virtual IP: ${what}`, htmlPlainList(ips.map(monospaceSpan))] as const),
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

function carrierLink({ services }: Lab, { carrier }: Network): HtmlValue {
  return Object.hasOwn(services, carrier) ? pageLink('service', carrier) : carrier
}

/** Longer lists are shown as a count. */
const maxNames = 8

export function openPortsHtmlTable(flows: readonly Flow[]): Markup {
  const rows = flows.map((flow) => [
    flow.title,
    htmlPlainList(flow.traffic.map(trafficText)),
    flow.network === null ? 'any' : pageLink('network', flow.network),
    flow.to.length > maxNames ? `${flow.to.length} hosts` : pageLinks('host', flow.to),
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

export function addressAllocationHtmlPage({ lab, renderers }: SiteData): SitePage {
  const guests = Object.values(lab.hosts).flatMap(({ name, guest }) => (guest === null ? [] : [{ name, ...guest }]))
  const byVmid = guests.toSorted((a, b) => a.vmid - b.vmid)
  const vmids = byVmid.map(({ vmid, name, node }) => [vmid, pageLink('host', name), pageLink('host', node)])
  const ids = listServiceConfigValues(lab)
    .filter(({ path, value }) => path.at(-1) === 'id' && typeof value === 'number')
    .map((setting) => [setting.value, settingLabel(setting)])
  const flows = listAllowedNetworkFlows(lab, renderers)
  const content = html`<h1>Addresses and IDs</h1>
    <p class="lead">Which addresses and IDs are in use, and which are free.</p>
    ${Object.values(lab.networks).map((network) => networkSection(lab, network))}
    ${
      flows.length === 0
        ? null
        : html`<h2 id="ports">Allowed traffic</h2>
            ${openPortsHtmlTable(flows)}`
    }
    ${
      guests.length === 0
        ? null
        : html`<h2 id="vmids">VMIDs</h2>
            ${htmlTable({ label: 'VMIDs', kind: 'sortable', isNarrow: true }, ['VMID', 'Guest', 'Node'], vmids)}`
    }
    ${
      ids.length === 0
        ? null
        : html`<h2 id="ids">IDs</h2>
            <p>IDs of virtual routers and other services.</p>
            ${htmlTable({ label: 'Service IDs', kind: 'sortable', isNarrow: true }, ['ID', 'Used by'], ids)}`
    }`
  return { file: 'addresses.html', title: 'Addresses and IDs', content }
}

function networkSection(lab: Lab, network: Network): Markup {
  const plans = network.subnets.map((subnet) => ({ subnet, blocks: listSubnetAddressUsage(lab, network, subnet) }))
  return html`<h2 id="${network.name}">
      <a href="${docsSiteDetailPageUrl('network', network.name)}">${network.name}</a>
    </h2>
    ${plans.length === 0 ? html`<p>Each host has its own subnet, so there are no free addresses to list.</p>` : null}
    ${plans.map(
      ({ subnet, blocks }) =>
        html`<h3>${subnet}</h3>
          ${htmlTable({ label: subnet, isNarrow: true }, ['Address', 'Used by', 'Count'], blocks.map(addressRangeRow))}`,
    )}`
}

function addressRangeRow({ first, last, count, use }: IpAddressUsageBlock): readonly HtmlValue[] {
  const range = first === last ? monospaceSpan(first) : [monospaceSpan(`${first} –`), ' ', monospaceSpan(last)]
  const countText = count > 1n && count < 1_000_000n ? String(count) : ''
  return [range, rangeUsage(use), html`<span class="quiet">${countText}</span>`]
}

function rangeUsage(use: IpAddressUsageBlock['use']): Markup {
  if (use.kind === 'free') return html`<span class="good">free</span>`
  if (use.kind === 'host') return pageLink('host', use.host)
  if (use.kind === 'moving') return html`${use.name} (virtual IP)`
  return use.kind === 'gateway' ? html`gateway` : settingLabel(use.definedBy)
}

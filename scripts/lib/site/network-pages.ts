/** A page per network: what carries it, who stands in it, and who uses it. */
import type { Lab, Network } from '../../../renderers/renderer.ts'
import { standingIn } from '../analysis/standing-in.ts'
import type { Documentation } from './documentation.ts'
import { link, pageOf } from './links.ts'
import { html, type Markup, type Value } from './markup.ts'
import { networkDiagram } from './network-diagram.ts'
import type { PageContent } from './page.ts'
import { portTable } from './port-table.ts'
import { facts, mono, stacked, table } from './table.ts'

/** The diagram, and all of them in one table. */
export function networksPage({ lab }: Documentation): PageContent {
  const rows = Object.values(lab.networks).map((network): readonly Value[] => [
    link('network', network.name),
    network.title,
    carrierOf(lab, network),
    stacked(network.subnets.map(mono)),
    standingIn(lab, network.name).length,
  ])
  const content = html`<h1>Networks</h1>
    ${networkDiagram(lab)}
    ${table({ label: 'Networks', kind: 'sortable' }, ['Network', 'What it is for', 'Carrier', 'Subnets', 'Hosts'], rows)}`
  return { file: 'networks.html', title: 'Networks', content }
}

export function networkPage({ lab }: Documentation, network: Network): PageContent {
  const { name, title, subnets, router, virtual = {}, bridge, mtu } = network
  const moving = Object.entries({ router, ...virtual }).filter(([, addresses]) => addresses.length > 0)
  const flows = (lab.flows ?? []).filter((flow) => flow.network === name)
  const rows = standingIn(lab, name).map((host): readonly Value[] => {
    const attachment = host.addresses[name]
    return [
      link('host', host.name),
      host.title,
      stacked((attachment?.addresses ?? []).map(({ ip, prefix }) => mono(`${ip}/${prefix}`))),
      attachment?.port ?? network.interface ?? '',
    ]
  })
  const content = html`<h1>${name}</h1>
    <p class="lead">${title}</p>
    ${facts([
      ['Carrier', carrierOf(lab, network)],
      ['Subnets', subnets.length === 0 ? 'each host is in one of its own' : stacked(subnets.map(mono))],
      ...moving.map(([what, addresses]) => [`Moves: ${what}`, stacked(addresses.map(mono))] as const),
      ['Bridge', bridge],
      ['MTU', mtu],
      ['Free', html`<a href="addresses.html#${name}">address plan</a>`],
    ])}
    <h2>Hosts in it</h2>
    ${table({ label: 'Hosts in it', kind: 'sortable' }, ['Host', 'What it is', 'Address', 'Interface'], rows)}
    ${
      flows.length === 0
        ? null
        : html`<h2>Open ports</h2>
            ${portTable(flows)}`
    }`
  return { file: `network-${name}.html`, title: name, below: 'networks.html', content }
}

function carrierOf({ services }: Lab, { carrier }: Network): Markup {
  return Object.hasOwn(services, carrier)
    ? html`<a href="${pageOf('service', carrier)}">${carrier}</a>`
    : html`${carrier}`
}

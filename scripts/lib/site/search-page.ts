/** Everything that has a name or an address, in one table that can be searched. */
import { writtenIn } from '../analysis/address-plan.ts'
import type { Documentation } from './documentation.ts'
import { fileLink, link } from './links.ts'
import { html, type Value } from './markup.ts'
import type { PageContent } from './page.ts'
import type { RunningService } from './running-service.ts'
import { table } from './table.ts'

export function searchPage(all: Documentation, services: readonly RunningService[]): PageContent {
  const rows = [
    ...hostRows(all),
    ...networkRows(all),
    ...serviceRows(services),
    ...reservedRows(all),
    ...fileRows(services),
  ]
  const content = html`<h1>Search</h1>
    <p class="lead" role="status">${rows.length} entries</p>
    ${table({ label: 'Everything', kind: 'index' }, ['Name', 'Kind', 'About'], rows)}`
  return { file: 'search.html', title: 'Search', content }
}

function hostRows({ lab }: Documentation): readonly (readonly Value[])[] {
  return Object.values(lab.hosts).map((host) => {
    const addresses = Object.values(host.addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip))
    const about = [host.title, ...addresses, ...host.tags, ...(host.guest === null ? [] : [host.guest.vmid])]
    return [link('host', host.name), host.kind, about.join(', ')]
  })
}

function networkRows({ lab }: Documentation): readonly (readonly Value[])[] {
  return Object.values(lab.networks).map(({ name, title, subnets, router, virtual = {} }) => {
    const moving = Object.entries(virtual).flatMap(([what, addresses]) => [what, ...addresses])
    return [link('network', name), 'network', [title, ...subnets, ...router, ...moving].join(', ')]
  })
}

function serviceRows(services: readonly RunningService[]): readonly (readonly Value[])[] {
  return services.map(({ name, about }) => [link('service', name), 'service', about])
}

/** Texts of one line that services hold under a name: reservations, names, ranges. */
function reservedRows({ lab }: Documentation): readonly (readonly Value[])[] {
  return writtenIn(lab)
    .filter(({ value }) => typeof value === 'string')
    .map(({ service, path, value }) => [html`${link('service', service)}: ${path.join(' ')}`, 'setting', value])
}

function fileRows(services: readonly RunningService[]): readonly (readonly Value[])[] {
  const hosts = new Map<string, string>()
  for (const { parts } of services)
    for (const { host, part } of parts) for (const { path } of part.files) if (!hosts.has(path)) hosts.set(path, host)
  return [...hosts].map(([path, host]) => [fileLink(host, path, path), 'file', `on ${host}`])
}

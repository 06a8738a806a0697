/** The search page, with one table of everything that has a name or an address. */
import { serviceConfigValues } from '../analysis/address-plan.ts'
import type { SiteData } from './site-data.ts'
import { hostFileLink, pageLink } from './links.ts'
import { html, type MarkupValue } from './markup.ts'
import type { PageContent } from './page-layout.ts'
import type { ServiceOverview } from './service-overview.ts'
import { htmlTable } from './table.ts'

export function searchPage(site: SiteData, services: readonly ServiceOverview[]): PageContent {
  const rows = [
    ...hostRows(site),
    ...networkRows(site),
    ...serviceRows(services),
    ...settingRows(site),
    ...fileRows(services),
  ]
  const content = html`<h1>Search</h1>
    <p class="lead" role="status">${rows.length} entries</p>
    ${htmlTable({ label: 'Everything', kind: 'index' }, ['Name', 'Kind', 'Details'], rows)}`
  return { file: 'search.html', title: 'Search', content }
}

function hostRows({ lab }: SiteData): readonly (readonly MarkupValue[])[] {
  return Object.values(lab.hosts).map((host) => {
    const addresses = Object.values(host.addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip))
    const about = [host.title, ...addresses, ...host.tags, ...(host.guest === null ? [] : [host.guest.vmid])]
    return [pageLink('host', host.name), host.kind, about.join(', ')]
  })
}

function networkRows({ lab }: SiteData): readonly (readonly MarkupValue[])[] {
  return Object.values(lab.networks).map(({ name, title, subnets, router, virtual = {} }) => {
    const virtualIps = Object.entries(virtual).flatMap(([what, addresses]) => [what, ...addresses])
    return [pageLink('network', name), 'network', [title, ...subnets, ...router, ...virtualIps].join(', ')]
  })
}

function serviceRows(services: readonly ServiceOverview[]): readonly (readonly MarkupValue[])[] {
  return services.map(({ name, about }) => [pageLink('service', name), 'service', about])
}

/** Rows for the services' named single-line settings, such as reservations, names and ranges. */
function settingRows({ lab }: SiteData): readonly (readonly MarkupValue[])[] {
  return serviceConfigValues(lab)
    .filter(({ value }) => typeof value === 'string')
    .map(({ service, path, value }) => [html`${pageLink('service', service)}: ${path.join(' ')}`, 'setting', value])
}

function fileRows(services: readonly ServiceOverview[]): readonly (readonly MarkupValue[])[] {
  const hosts = new Map<string, string>()
  for (const { parts } of services)
    for (const { host, part } of parts) for (const { path } of part.files) if (!hosts.has(path)) hosts.set(path, host)
  return [...hosts].map(([path, host]) => [hostFileLink(host, path, path), 'file', `on ${host}`])
}

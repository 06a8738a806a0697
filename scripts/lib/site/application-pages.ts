/** The lab's applications, with their hosts, images and published ports. */
import { compareStrings, unique } from '../../../renderers/shared/collections.ts'
import type { Application, PublishedPort } from '../../../renderers/shared/model/application.ts'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { pageLinks } from './links.ts'
import { html, type Markup } from './markup.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { htmlPlainList, htmlTable, monospaceSpan } from './table.ts'

export interface ApplicationOverview {
  readonly name: string
  readonly hosts: readonly string[]
  readonly images: readonly string[]
  readonly ports: readonly string[]
}

const file = 'applications.html'

/** Sorted by name. */
export function listApplicationOverviews(bundles: readonly HostConfigBundle[]): readonly ApplicationOverview[] {
  const instances = bundles.flatMap(({ host, parts }) =>
    parts.flatMap(({ application }) => (application === undefined ? [] : { host, application })),
  )
  const overviews = [...Map.groupBy(instances, ({ application }) => application.name).values()].map((all) => ({
    ...describeApplication(all[0]!.application),
    hosts: all.map(({ host }) => host),
  }))
  return overviews.toSorted((a, b) => compareStrings(a.name, b.name))
}

function describeApplication({ name, services }: Application): Omit<ApplicationOverview, 'hosts'> {
  const images = unique(services.map(({ image }) => image))
  return { name, images, ports: unique(services.flatMap(({ ports }) => ports.map(formatPort))) }
}

/** For example "8080/tcp" or "127.0.0.1:6000-6010/udp". */
function formatPort({ protocol, address, first, last }: PublishedPort): string {
  const prefix = address === null ? '' : address.includes(':') ? `[${address}]:` : `${address}:`
  return `${prefix}${first === last ? first : `${first}-${last}`}/${protocol}`
}

/** A lab without applications has no such page. */
export function applicationListHtmlPages({ rendering }: SiteData): readonly SitePage[] {
  const applications = listApplicationOverviews(Object.values(rendering.hosts))
  if (applications.length === 0) return []
  const content = html`<h1>Applications</h1>
    ${applicationTable(applications)}`
  return [{ file, title: 'Applications', content }]
}

export function hostApplicationsSection(bundle: HostConfigBundle): Markup | null {
  const applications = listApplicationOverviews([bundle])
  if (applications.length === 0) return null
  return html`<h2>Applications</h2>
    ${applicationTable(applications)}`
}

export function applicationLink(name: string): Markup {
  return html`<a href="${file}">${name}</a>`
}

function applicationTable(applications: readonly ApplicationOverview[]): Markup {
  const rows = applications.map(({ name, hosts, images, ports }) => [
    name,
    pageLinks('host', hosts),
    htmlPlainList(images.map(monospaceSpan)),
    htmlPlainList(ports.map(monospaceSpan)),
  ])
  const heads = ['Application', 'Hosts', 'Images', 'Published ports']
  return htmlTable({ label: 'Applications', kind: 'sortable' }, heads, rows)
}

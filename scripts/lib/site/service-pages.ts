/** One page per service: its hosts, how many members have to be up, and its files. */
import type { Group, Lab, Flow } from '../../../renderers/renderer.ts'
import { compareStrings, unique, sumBy } from '../../../renderers/shared/collections.ts'
import type { PartManifest } from '../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { failureImpactHtmlTable } from './failures-page.ts'
import { systemdUnitsOfPart } from './host-pages.ts'
import { htmlLinkToHostFile, pageLink, pageLinks, joinHtmlWithCommas } from './links.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'
import { openPortsHtmlTable } from './network-pages.ts'
import { htmlDefinitionList, htmlPlainList, htmlTable } from './table.ts'
import { sortHostNamesInLabOrder } from './host-order.ts'

export interface ServiceOverview {
  readonly name: string
  /** The description from the service's schema. */
  readonly description: string
  /** The lab file that defines the service. */
  readonly definedIn: string
  /** Sorted. */
  readonly hosts: readonly string[]
  readonly groups: readonly Group[]
  /** Incoming traffic to the service's hosts. */
  readonly flows: readonly Flow[]
  readonly parts: readonly { readonly host: string; readonly part: PartManifest }[]
}

/** Sorted by name. */
export function listServiceOverviews({ lab, rendering, renderers }: SiteData): readonly ServiceOverview[] {
  const groups = [...collectAvailabilityGroups(rendering).values()]
  const bundles = Object.values(rendering.hosts)
  return Object.keys(lab.services)
    .toSorted(compareStrings)
    .map((name) => {
      const renderer = renderers.find(({ service }) => service === name)
      const { description = '' } = (renderer?.schema ?? {}) as { readonly description?: string }
      return {
        name,
        description,
        definedIn: renderer?.isDefinedInLabFile === true ? 'lab.yaml' : `services/${name}.yaml`,
        hosts: bundles.filter(({ services }) => Object.hasOwn(services, name)).map(({ host }) => host),
        groups: groups.filter(({ id }) => id === name || id.startsWith(`${name}.`)),
        flows: renderer?.flows?.(lab) ?? [],
        parts: bundles.flatMap(({ host, parts }) =>
          parts.filter(({ service }) => service === name).map((part) => ({ host, part })),
        ),
      }
    })
}

/** Shows the service diagram and a table of all services. */
export function serviceListHtmlPage({ lab }: SiteData, services: readonly ServiceOverview[]): SitePage {
  const rows = services.map(({ name, description, hosts }) => [pageLink('service', name), description, hosts.length])
  const content = html`<h1>Services</h1>
    ${serviceRedundancyDiagram(lab, services)}
    ${htmlTable({ label: 'Services', kind: 'sortable' }, ['Service', 'Description', 'Hosts'], rows)}`
  return { file: 'services.html', title: 'Services', content }
}

interface DiagramRow {
  readonly title: string
  readonly hosts: readonly string[]
  readonly rule: string
  readonly addresses: readonly string[]
}

/** The diagram is HTML and not SVG, so that the browser wraps it to the screen's width. */
function serviceRedundancyDiagram(lab: Lab, services: readonly ServiceOverview[]): Markup {
  const items = services.map(
    (service) => html`<li>${serviceRows(lab, service).map((row) => diagramRow(service.name, row))}</li>`,
  )
  return html`<ul class="plain groups" aria-label="The services and the hosts that they run on">
    ${items}
  </ul>`
}

function serviceRows(lab: Lab, { hosts, groups }: ServiceOverview): readonly DiagramRow[] {
  if (groups.length === 0) return [{ title: '', hosts, rule: 'independent hosts', addresses: [] }]
  return groups.map((group) => ({
    title: group.id.split('.').slice(1).join('.'),
    hosts: listGroupHosts(lab, group),
    rule: describeMinimumMembersUp(group),
    addresses: listFailoverIps(group),
  }))
}

function diagramRow(service: string, { title, hosts, rule, addresses }: DiagramRow): Markup {
  return html`<div class="group">
    <div>${pageLink('service', service)} <span class="quiet">${title}</span></div>
    <div class="chips">
      ${addresses.map((address) => html`<span class="mono">${address}</span>`)}
      ${hosts.map((host) => pageLink('host', host))}
    </div>
    <div class="quiet">${rule}</div>
  </div>`
}

export function serviceDetailHtmlPage(site: SiteData, service: ServiceOverview): SitePage {
  const { name, description, definedIn, hosts, groups, flows } = service
  const units = unique(service.parts.flatMap(({ part }) => systemdUnitsOfPart(part))).toSorted()
  const groupRows = groups.map((group) => groupRow(site, group))
  const groupIds = new Set(groups.map(({ id }) => id))
  const relatedFailures = site.failures.filter(
    ({ kind, groups: affected }) => kind !== 'two-nodes' && affected.some(({ group }) => groupIds.has(group)),
  )
  const content = html`<h1>${name}</h1>
    <p class="lead">${description}</p>
    ${htmlDefinitionList([
      ['Runs on', hosts.length === 0 ? 'no host' : pageLinks('host', hosts)],
      ['Units', units.length === 0 ? null : htmlPlainList(units.map((unit) => html`<code>${unit}</code>`))],
      ['Defined in', html`<code>${definedIn}</code>`],
    ])}
    ${
      groups.length === 0
        ? null
        : html`<h2>Availability requirements</h2>
            ${htmlTable({ label: 'Availability requirements' }, ['Group', 'Rule', 'Members', 'Provides'], groupRows)}`
    }
    ${
      flows.length === 0
        ? null
        : html`<h2>Open ports</h2>
            ${openPortsHtmlTable(flows)}`
    }
    ${
      relatedFailures.length === 0
        ? null
        : html`<h2>When something fails</h2>
            ${failureImpactHtmlTable(site, relatedFailures)}`
    }
    <h2>Files</h2>
    ${filesTable(service)}`
  return { file: `service-${name}.html`, title: name, navSection: 'services.html', content }
}

function groupRow({ lab }: SiteData, group: Group): readonly HtmlValue[] {
  const offers = htmlPlainList((group.offers ?? []).map(({ title }) => title))
  return [group.id, describeMinimumMembersUp(group), pageLinks('host', listGroupHosts(lab, group)), offers]
}

/** Further hosts are shown as a count. */
const maxHosts = 12

/** Lists the hosts that have each path. The file contents are on the hosts' pages. */
function filesTable({ parts }: ServiceOverview): Markup {
  const files = parts.flatMap(({ host, part }) => part.files.map(({ path }) => ({ host, path })))
  if (files.length === 0) return html`<p>None.</p>`
  const rows = [...Map.groupBy(files, ({ path }) => path)]
    .toSorted(([a], [b]) => compareStrings(a, b))
    .map(([path, all]) => {
      const hosts = all.slice(0, maxHosts).map(({ host }) => htmlLinkToHostFile(host, path, host))
      const more = all.length - hosts.length
      return [html`<code>${path}</code>`, [joinHtmlWithCommas(hosts), more === 0 ? null : ` and ${more} more`]]
    })
  return htmlTable({ label: 'Files' }, ['File', 'Hosts'], rows)
}

/**
 * Returns the distinct hosts of a group's members. If the group has virtual IPs, the master comes first, followed by
 * the standby hosts.
 */
function listGroupHosts(lab: Lab, group: Group): readonly string[] {
  const hosts = unique(group.members.map(({ host }) => host))
  if (listFailoverIps(group).length > 0) return hosts.toReversed()
  return sortHostNamesInLabOrder(lab, hosts)
}

/** Returns the addresses that fail over to another member if their holder goes down. */
function listFailoverIps({ offers = [], agree }: Group): readonly string[] {
  if (!agree.some(({ across }) => across === 'one')) return []
  return unique(offers.flatMap((offer) => (offer.kind === 'address' ? [offer.address] : [])))
}

/** Says in a few words how many members have to be up. */
function describeMinimumMembersUp(group: Group): string {
  const { kind, minimum, members } = group
  if (kind === 'quorum') return `needs ${minimum} of ${sumBy(members, ({ votes }) => votes)} votes`
  const carried = members.flatMap(({ provides }) => provides.flatMap((id) => /^net:(.*)@/.exec(id)?.[1] ?? []))
  if (carried.length > 0) return `carries ${unique(carried).toSorted(compareStrings).join(', ')}`
  if (members.length === 1) return 'single instance'
  if (minimum === 0) return 'independent hosts'
  return listFailoverIps(group).length > 0 ? 'active/standby' : `needs ${minimum} of ${members.length}`
}

/** One page per service: its hosts, how many members have to be up, and its files. */
import type { Group } from '../../../renderers/renderer.ts'
import { compareCodeUnits } from '../bundle/canonical.ts'
import { groupByKey } from '../rollout/group-by-key.ts'
import type { SiteData } from './site-data.ts'
import { failureImpactTable } from './failure-table.ts'
import { affectedUnits } from './host-pages.ts'
import { hostFileLink, pageLink, pageLinkList, joinWithCommas } from './links.ts'
import { html, type Markup, type MarkupValue } from './markup.ts'
import type { PageContent } from './page-layout.ts'
import { openPortsTable } from './port-table.ts'
import {
  groupFailoverAddresses,
  groupMemberHosts,
  describeGroupMinimum,
  type ServiceOverview,
} from './service-overview.ts'
import { serviceDiagram } from './service-diagram.ts'
import { htmlDefinitionList, htmlPlainList, htmlTable } from './table.ts'

/** Shows the service diagram and a table of all services. */
export function serviceListPage({ lab }: SiteData, services: readonly ServiceOverview[]): PageContent {
  const rows = services.map(({ name, about, hosts }): readonly MarkupValue[] => [
    pageLink('service', name),
    about,
    hosts.length,
  ])
  const content = html`<h1>Services</h1>
    ${serviceDiagram(lab, services)}
    ${htmlTable({ label: 'Services', kind: 'sortable' }, ['Service', 'Description', 'Hosts'], rows)}`
  return { file: 'services.html', title: 'Services', content }
}

export function serviceDetailPage(site: SiteData, service: ServiceOverview): PageContent {
  const { name, about, hosts, groups, flows } = service
  const units = [...new Set(service.parts.flatMap(({ part }) => affectedUnits(part)))].toSorted()
  const groupIds = new Set(groups.map(({ id }) => id))
  const relatedFailures = site.failures.filter(
    ({ kind, groups: hit }) => kind !== 'two-nodes' && hit.some(({ group }) => groupIds.has(group)),
  )
  const content = html`<h1>${name}</h1>
    <p class="lead">${about}</p>
    ${htmlDefinitionList([
      ['Runs on', hosts.length === 0 ? 'no host' : pageLinkList('host', hosts)],
      ['Units', units.length === 0 ? null : htmlPlainList(units.map((unit) => html`<code>${unit}</code>`))],
      ['Defined in', html`<code>services/${name}.yaml</code>`],
    ])}
    ${
      groups.length === 0
        ? null
        : html`<h2>Availability requirements</h2>
            ${htmlTable(
              { label: 'Availability requirements' },
              ['Group', 'Rule', 'Members', 'Provides'],
              groups.map((group) => groupRow(site, group)),
            )}`
    }
    ${
      flows.length === 0
        ? null
        : html`<h2>Open ports</h2>
            ${openPortsTable(flows)}`
    }
    ${
      relatedFailures.length === 0
        ? null
        : html`<h2>When something fails</h2>
            ${failureImpactTable(site, relatedFailures)}`
    }
    <h2>Files</h2>
    ${filesTable(service)}`
  return { file: `service-${name}.html`, title: name, navSection: 'services.html', content }
}

function groupRow({ lab }: SiteData, group: Group): readonly MarkupValue[] {
  const virtualIps = groupFailoverAddresses(group)
  const offers = (group.offers ?? []).map(({ title }) => title)
  return [
    group.id,
    describeGroupMinimum(group),
    pageLinkList('host', groupMemberHosts(lab, group)),
    htmlPlainList(offers.length > 0 ? offers : virtualIps),
  ]
}

/** Further hosts are shown as a count. */
const maxHosts = 12

/** Lists the hosts that have each path. The file contents are on the hosts' pages. */
function filesTable({ parts }: ServiceOverview): Markup {
  const files = parts.flatMap(({ host, part }) => part.files.map(({ path }) => ({ host, path })))
  if (files.length === 0) return html`<p>None.</p>`
  const rows = [...groupByKey(files, ({ path }) => path)]
    .toSorted(([a], [b]) => compareCodeUnits(a, b))
    .map(([path, all]): readonly MarkupValue[] => {
      const hosts = all.slice(0, maxHosts).map(({ host }) => hostFileLink(host, path, host))
      const more = all.length - hosts.length
      return [html`<code>${path}</code>`, [joinWithCommas(hosts), more === 0 ? null : ` and ${more} more`]]
    })
  return htmlTable({ label: 'Files' }, ['File', 'Hosts'], rows)
}

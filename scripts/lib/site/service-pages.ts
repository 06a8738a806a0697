/** One page per service: its hosts, how many members have to be up, and its files. */
import type { Group } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, groupByKey, unique } from '../../../renderers/shared/collections.ts'
import type { DocsSiteInputData } from './site-data.ts'
import { failureImpactHtmlTable } from './failure-table.ts'
import { systemdUnitsOfServicePart } from './host-pages.ts'
import { htmlLinkToHostFile, htmlLinkToDetailPage, htmlLinksToDetailPages, joinHtmlWithCommas } from './links.ts'
import { html, type Markup, type HtmlTemplateValue } from './markup.ts'
import type { DocsSitePageContent } from './page-layout.ts'
import { openPortsHtmlTable } from './port-table.ts'
import {
  failoverIpsOfAvailabilityGroup,
  hostsOfAvailabilityGroup,
  describeMinimumMembersUp,
  type DocsSiteServiceOverview,
} from './service-overview.ts'
import { serviceRedundancyDiagram } from './service-diagram.ts'
import { htmlDefinitionList, htmlPlainList, htmlTable } from './table.ts'

/** Shows the service diagram and a table of all services. */
export function serviceListHtmlPage(
  { lab }: DocsSiteInputData,
  services: readonly DocsSiteServiceOverview[],
): DocsSitePageContent {
  const rows = services.map(({ name, description, hosts }): readonly HtmlTemplateValue[] => [
    htmlLinkToDetailPage('service', name),
    description,
    hosts.length,
  ])
  const content = html`<h1>Services</h1>
    ${serviceRedundancyDiagram(lab, services)}
    ${htmlTable({ label: 'Services', kind: 'sortable' }, ['Service', 'Description', 'Hosts'], rows)}`
  return { file: 'services.html', title: 'Services', content }
}

export function serviceDetailHtmlPage(site: DocsSiteInputData, service: DocsSiteServiceOverview): DocsSitePageContent {
  const { name, description, definedIn, hosts, groups, flows } = service
  const units = unique(service.parts.flatMap(({ part }) => systemdUnitsOfServicePart(part))).toSorted()
  const groupIds = new Set(groups.map(({ id }) => id))
  const relatedFailures = site.failures.filter(
    ({ kind, groups: affected }) => kind !== 'two-nodes' && affected.some(({ group }) => groupIds.has(group)),
  )
  const content = html`<h1>${name}</h1>
    <p class="lead">${description}</p>
    ${htmlDefinitionList([
      ['Runs on', hosts.length === 0 ? 'no host' : htmlLinksToDetailPages('host', hosts)],
      ['Units', units.length === 0 ? null : htmlPlainList(units.map((unit) => html`<code>${unit}</code>`))],
      ['Defined in', html`<code>${definedIn}</code>`],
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

function groupRow({ lab }: DocsSiteInputData, group: Group): readonly HtmlTemplateValue[] {
  const virtualIps = failoverIpsOfAvailabilityGroup(group)
  const offers = (group.offers ?? []).map(({ title }) => title)
  return [
    group.id,
    describeMinimumMembersUp(group),
    htmlLinksToDetailPages('host', hostsOfAvailabilityGroup(lab, group)),
    htmlPlainList(offers.length > 0 ? offers : virtualIps),
  ]
}

/** Further hosts are shown as a count. */
const maxHosts = 12

/** Lists the hosts that have each path. The file contents are on the hosts' pages. */
function filesTable({ parts }: DocsSiteServiceOverview): Markup {
  const files = parts.flatMap(({ host, part }) => part.files.map(({ path }) => ({ host, path })))
  if (files.length === 0) return html`<p>None.</p>`
  const rows = [...groupByKey(files, ({ path }) => path)]
    .toSorted(([a], [b]) => compareStringsByCodeUnit(a, b))
    .map(([path, all]): readonly HtmlTemplateValue[] => {
      const hosts = all.slice(0, maxHosts).map(({ host }) => htmlLinkToHostFile(host, path, host))
      const more = all.length - hosts.length
      return [html`<code>${path}</code>`, [joinHtmlWithCommas(hosts), more === 0 ? null : ` and ${more} more`]]
    })
  return htmlTable({ label: 'Files' }, ['File', 'Hosts'], rows)
}

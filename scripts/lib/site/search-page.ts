/** The search page, with one table of everything that has a name or an address. */
import type { Lab } from '../../../renderers/renderer.ts'
import { listServiceConfigValues } from '../analysis/address-plan.ts'
import type { SiteData, SitePage } from './site-data.ts'
import type { ServiceOverview } from './service-pages.ts'
import { applicationLink, listApplicationOverviews } from './application-pages.ts'
import { html } from './markup.ts'
import { htmlTable, type HtmlRow } from './table.ts'
import { pageLink, htmlLinkToHostFile, settingLabel } from './links.ts'
import { findSecretsInSetting } from '../../../renderers/shared/plaintext-secrets/find-secrets.ts'

export function docsSiteSearchPage({ lab, rendering }: SiteData, services: readonly ServiceOverview[]): SitePage {
  const applications = listApplicationOverviews(Object.values(rendering.hosts)).map(
    ({ name, hosts, images, ports }) => [
      applicationLink(name),
      'application',
      [...hosts, ...images, ...ports].join(', '),
    ],
  )
  const rows = [...applications, ...listEntries(lab, services)]
  const content = html`<h1>Search</h1>
    <p class="lead" role="status">${rows.length} entries</p>
    ${htmlTable({ label: 'Everything', kind: 'index' }, ['Name', 'Kind', 'Details'], rows)}`
  return { file: 'search.html', title: 'Search', content }
}

function listEntries(lab: Lab, services: readonly ServiceOverview[]): readonly HtmlRow[] {
  const rows: HtmlRow[] = []
  for (const { name, kind, title, addresses, tags, guest } of Object.values(lab.hosts)) {
    const ips = Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip))
    const about = [title, ...ips, ...tags, ...(guest === null ? [] : [guest.vmid])]
    rows.push([pageLink('host', name), kind, about.join(', ')])
  }
  for (const { name, title, subnets, router, virtual = {} } of Object.values(lab.networks)) {
    const virtualIps = Object.entries(virtual).flatMap(([what, addresses]) => [what, ...addresses])
    rows.push([pageLink('network', name), 'network', [title, ...subnets, ...router, ...virtualIps].join(', ')])
  }
  for (const { name, description } of services) rows.push([pageLink('service', name), 'service', description])
  for (const setting of listServiceConfigValues(lab)) {
    const { path, value } = setting
    // A user's own commands are left out, as the content of their files is.
    if (typeof value !== 'string' || path.at(-1) === 'run' || findSecretsInSetting(path, value).length > 0) continue
    rows.push([settingLabel(setting), 'setting', value])
  }
  const firstHosts = new Map<string, string>()
  for (const { host, part } of services.flatMap(({ parts }) => parts))
    for (const { path } of part.files) if (!firstHosts.has(path)) firstHosts.set(path, host)
  for (const [path, host] of firstHosts) rows.push([htmlLinkToHostFile(host, path, path), 'file', `on ${host}`])
  return rows
}

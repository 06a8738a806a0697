/** One page per host: its location, its services, the impact of its failure, and all its files. */
import { hostDefinitionFile, type HostAction, type Host, type Lab } from '../../../renderers/renderer.ts'
import type { HostConfigBundle, PartManifest, Sha256 } from '../bundle/rendering.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import { formatMebibytes } from '../definition/resolve/mebibytes.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { FailureImpact } from '../analysis/analyze-failures.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { hostApplicationsSection } from './application-pages.ts'
import { failureImpactHtmlTable } from './failures-page.ts'
import { createGuestSectionLookup } from './guest-sections.ts'
import { htmlLinkToHostFile, pageLink, pageLinks } from './links.ts'
import { liveHostStatusHtmlSection } from './live-state.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'
import { guestsOfNode, hostsGroupedByNode } from './host-order.ts'
import { htmlDefinitionList, monospaceSpan, htmlPlainList, htmlTable, addressList, type HtmlRow } from './table.ts'
import { isGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { displayGuestLine } from '../../../renderers/shared/guests/display.ts'
import { isOwnText, listValuesToHide } from '../bundle/hide-secrets.ts'
import { createValueHider, hidePlaintextSecrets } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

/** Lists all hosts in one table. */
export function hostListHtmlPage({ lab, rendering }: SiteData): SitePage {
  const rows = hostsGroupedByNode(lab).map((host) => [
    pageLink('host', host.name),
    host.title,
    describeKind(host),
    htmlPlainList(
      Object.values(host.addresses).flatMap(({ addresses }) => addresses.map(({ ip }) => monospaceSpan(ip))),
    ),
    pageLinks('service', Object.keys(rendering.hosts[host.name]?.services ?? {})),
  ])
  const heads = ['Host', 'Description', 'Kind', 'Addresses', 'Services']
  const content = html`<h1>Hosts</h1>
    ${htmlTable({ label: 'Hosts', kind: 'sortable' }, heads, rows)}`
  return { file: 'hosts.html', title: 'Hosts', content }
}

export function hostDetailHtmlPages(site: SiteData): readonly SitePage[] {
  const singleHostFailures = site.failures.filter(({ hosts }) => hosts.length === 1)
  const byHost = Map.groupBy(singleHostFailures, ({ hosts }) => hosts[0])
  const shared = findSharedContents(site)
  const guestSections = createGuestSectionLookup(site)
  return Object.values(site.lab.hosts).map((host) =>
    hostPage(site, host, byHost.get(host.name) ?? [], shared, guestSections(host)),
  )
}

/** `failures` are those of this host or of something that runs on it. */
function hostPage(
  site: SiteData,
  host: Host,
  failures: readonly FailureImpact[],
  shared: SharedFiles,
  guestSections: Markup | null,
): SitePage {
  const bundle = site.rendering.hosts[host.name]
  const content = html`<h1>${host.name}</h1>
    ${host.title === host.name ? null : html`<p class="lead">${host.title}</p>`}
    ${htmlDefinitionList(hostFacts(site, host))}
    ${site.live === null ? null : liveHostStatusHtmlSection(site.live, host)}
    <h2>Addresses</h2>
    ${htmlTable({ label: 'Addresses' }, ['Network', 'Address', 'Interface', 'Gateway'], addressRows(site, host))}
    ${guestSections}
    <h2>If this host fails</h2>
    ${dependentHosts(host, failures)} ${failures.length === 0 ? null : failureImpactHtmlTable(site, failures)}
    ${bundle === undefined || bundle.parts.length === 0 ? noServicesSection : [hostApplicationsSection(bundle), partsSection(bundle), filesSection(site, bundle, shared)]}`
  return { file: `host-${host.name}.html`, title: host.name, navSection: 'hosts.html', content }
}

const noServicesSection = html`<h2>Services</h2>
  <p>The lab has no services on this host, so quorate writes no files to it.</p>`

function hostFacts({ lab }: SiteData, host: Host): readonly (readonly [string, HtmlValue])[] {
  const guests = guestsOfNode(lab, host).map(({ name }) => name)
  return [
    ['Kind', describeKind(host)],
    ['Platform', host.guest?.os === 'other' ? 'other (quorate never logs in)' : (host.guest?.os ?? host.platform)],
    ['ID', host.id],
    ['VMID', host.guest?.vmid ?? null],
    ['Memory', host.memoryMiB === undefined ? null : formatMebibytes(host.memoryMiB)],
    ['Tags', host.tags.length === 0 ? null : host.tags.join(', ')],
    ['Guests', guests.length === 0 ? null : pageLinks('host', guests)],
    ['Defined in', html`<code>${hostDefinitionFile(host)}</code>`],
  ]
}

function describeKind({ guest }: Host): HtmlValue {
  return guest === null ? 'node' : html`${guest.type} on ${pageLink('host', guest.node)}`
}

function addressRows({ lab }: SiteData, { addresses }: Host): readonly HtmlRow[] {
  return Object.values(addresses).map((attachment) => [
    pageLink('network', attachment.network),
    addressList(attachment.addresses),
    attachment.port ?? lab.networks[attachment.network]?.interface ?? '',
    htmlPlainList(attachment.gateways.map(monospaceSpan)),
  ])
}

/** Lists the other hosts that lose something if this one fails, even if their group survives. */
function dependentHosts(host: Host, failures: readonly FailureImpact[]): Markup {
  const hostFailure = failures.find(({ carrier }) => carrier === null)
  const affected = (hostFailure?.down ?? []).map((id) => id.split('@')[1] ?? '')
  const others = unique(affected).filter((name) => name !== '' && name !== host.name)
  if (others.length === 0) return html`<p>No other host depends on it.</p>`
  return html`<p>${pageLinks('host', others)} ${inflect(others, 'depends', 'depend')} on it.</p>`
}

function partsSection({ parts }: HostConfigBundle): Markup {
  const rows = parts.map((part) => [
    html`<a href="service-${part.service}.html">${part.id}</a>`,
    htmlPlainList(systemdUnitsOfPart(part).map(monospaceSpan)),
    Object.keys(part.needs.packages).join(', '),
    htmlPlainList(part.probe.map(({ title }) => title)),
  ])
  return html`<h2>Services</h2>
    ${htmlTable({ label: 'Services' }, ['Part', 'Units', 'Packages', 'Health checks'], rows)}`
}

/** Returns the systemd units that are acted on when one of the part's files changes or the part is removed. */
export function systemdUnitsOfPart({ files, onRemove }: PartManifest): readonly string[] {
  const acts: readonly HostAction[] = [...files.flatMap(({ onChange }) => onChange.acts), ...onRemove.acts]
  return unique(acts.flatMap((act) => ('unit' in act ? [act.unit] : []))).toSorted()
}

function filesSection(site: SiteData, { host, parts }: HostConfigBundle, shared: SharedFiles): Markup {
  const files = parts.flatMap((part) => part.files).toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const ownFiles = new Set(
    parts.flatMap((part) => part.files.filter((file) => isOwnText(part, file))).map(({ path }) => path),
  )
  const hideValues = createValueHider(listValuesToHide(site.rendering))
  const showContent = (path: string, content: Sha256): Markup => {
    const text = formatWithPlaceholders(site.rendering.contents[content] ?? [])
    if (ownFiles.has(path) || listOwnTexts(site.lab).has(text.trim())) return ownFileNote
    return (
      sharedTextLink(host, shared.get(content)) ??
      preformatted(displayFile(path, hideValues(hidePlaintextSecrets(text, path))))
    )
  }

  // The anchor is inside the details element, because a browser expands the element that contains a link's target.
  const shown = files.map(
    ({ path, mode, owner, own, content }) =>
      html`<details>
        <summary><code>${path}</code></summary>
        <p class="quiet" id="${path}">${mode} ${owner}${own === undefined ? '' : describeSharedFile(path)}</p>
        ${showContent(path, content)}
      </details>`,
  )
  return html`<h2>Files</h2>
    ${shown}`
}

/** The site may be public, and no check can tell that a user's own text has no secret. */
const ownFileNote = html`<p>This is one of the lab's own files, so its content is not shown.</p>`

const ownTextsByLab = new WeakMap<Lab, ReadonlySet<string>>()

/** Other services copy files from lab/files/ too, such as a script for ACME. */
function listOwnTexts(lab: Lab): ReadonlySet<string> {
  return ownTextsByLab.getOrInsertComputed(
    lab,
    () =>
      new Set(
        Object.values(lab.files)
          .map((text) => text.trim())
          .filter((text) => text !== ''),
      ),
  )
}

function describeSharedFile(path: string): string {
  return isGuestConfigPath(path)
    ? ', shown as the settings of the guest that quorate manages'
    : ', quorate manages only these entries, because other programs also write to this file'
}

function displayFile(path: string, text: string): string {
  return isGuestConfigPath(path) ? text.split('\n').map(displayGuestLine).join('\n') : text
}

/**
 * Links to the host page that shows a file's content, if many hosts share that content. Returns null if the content is
 * shown on this page.
 */
function sharedTextLink(host: string, shared: SharedFileLocation | undefined): Markup | null {
  if (shared === undefined || shared.host === host) return null
  return html`<p>
    ${shared.hosts} hosts have identical content. See ${htmlLinkToHostFile(shared.host, shared.path, shared.host)}.
  </p>`
}

/** Adds a newline, because a browser drops the first one in a pre element. */
function preformatted(text: string): Markup {
  return html`<pre tabindex="0">${'\n'}${text}</pre>`
}

/** The host page and path where a shared file's content is shown. */
export interface SharedFileLocation {
  readonly host: string
  readonly path: string
  /** The number of hosts that have this content. */
  readonly hosts: number
}

/** Up to this many hosts, the content is shown on each host's page. */
const maxCopies = 64
/** Content up to this length takes no more space than a link. */
const minSharedChars = 1000

/** By the digest of their content. */
type SharedFiles = ReadonlyMap<Sha256, SharedFileLocation>

/** Finds file contents to show on only one page. For example, /etc/hosts lists every host and exists on every host. */
function findSharedContents({ lab, rendering }: SiteData): SharedFiles {
  const locations = new Map<Sha256, { readonly host: string; readonly path: string; hosts: number }>()
  for (const host of Object.keys(lab.hosts)) {
    for (const { content, path } of rendering.hosts[host]?.parts.flatMap(({ files }) => files) ?? []) {
      const location = locations.get(content)
      if (location === undefined) locations.set(content, { host, path, hosts: 1 })
      else location.hosts += 1
    }
  }
  const isLong = (content: Sha256) => formatWithPlaceholders(rendering.contents[content] ?? []).length > minSharedChars
  return new Map([...locations].filter(([content, { hosts }]) => hosts > maxCopies && isLong(content)))
}

/** A page per host: where it stands, what runs on it, what goes with it when it dies, and every file that it should hold. */
import { hostFile, type Act, type Host } from '../../../renderers/renderer.ts'
import type { Aftermath } from '../analysis/aftermath.ts'
import type { Bundle, PartManifest, Sha256 } from '../bundle/rendering.ts'
import { shownText } from '../bundle/text.ts'
import { written } from '../definition/resolve/mebibytes.ts'
import { grouped } from '../rollout/grouped.ts'
import type { Documentation } from './documentation.ts'
import { failureTable } from './failure-table.ts'
import { fileLink, link, links } from './links.ts'
import { hostNow } from './live.ts'
import { html, type Markup, type Value } from './markup.ts'
import type { PageContent } from './page.ts'
import { sharedTexts, type SharedText } from './shared-texts.ts'
import { guestsOn, nodesWithGuests } from './standing.ts'
import { facts, mono, stacked, table } from './table.ts'

/** All of them in one table. */
export function hostsPage({ lab, rendering }: Documentation): PageContent {
  const rows = nodesWithGuests(lab).map((host): readonly Value[] => [
    link('host', host.name),
    host.title,
    host.guest === null ? 'node' : html`${host.guest.type} on ${link('host', host.guest.node)}`,
    stacked(Object.values(host.addresses).flatMap(({ addresses }) => addresses.map(({ ip }) => mono(ip)))),
    links('service', Object.keys(rendering.hosts[host.name]?.services ?? {})),
  ])
  const heads = ['Host', 'What it is', 'Kind', 'Addresses', 'Services']
  const content = html`<h1>Hosts</h1>
    ${table({ label: 'Hosts', kind: 'sortable' }, heads, rows)}`
  return { file: 'hosts.html', title: 'Hosts', content }
}

/** One for each. */
export function hostPages(all: Documentation): readonly PageContent[] {
  const alone = all.failures.filter(({ hosts }) => hosts.length === 1)
  const byHost = grouped(alone, ({ hosts }) => hosts[0])
  const shared = sharedTexts(all.lab, all.rendering)
  return Object.values(all.lab.hosts).map((host) => hostPage(all, host, byHost.get(host.name) ?? [], shared))
}

/** `own`: failures of this host, or of something on it. */
function hostPage(
  all: Documentation,
  host: Host,
  own: readonly Aftermath[],
  shared: ReadonlyMap<Sha256, SharedText>,
): PageContent {
  const bundle = all.rendering.hosts[host.name]
  const content = html`<h1>${host.name}</h1>
    <p class="lead">${host.title}</p>
    ${facts(factsOf(all, host))} ${all.live === null ? null : hostNow(all.live, host)}
    <h2>Addresses</h2>
    ${table({ label: 'Addresses' }, ['Network', 'Address', 'Interface', 'Gateway'], addressRows(all, host))}
    <h2>When it fails</h2>
    ${lossesOf(host, own)} ${own.length === 0 ? null : failureTable(all, own)}
    ${bundle === undefined || bundle.parts.length === 0 ? nothingRuns : [partsOf(bundle), filesOf(all, bundle, shared)]}`
  return { file: `host-${host.name}.html`, title: host.name, below: 'hosts.html', content }
}

const nothingRuns = html`<h2>What runs on it</h2>
  <p>No service of this lab: quorate writes no files to this host.</p>`

function factsOf({ lab }: Documentation, host: Host): readonly (readonly [string, Value])[] {
  const guests = guestsOn(lab, host).map(({ name }) => name)
  const disk = host.guest?.create?.diskGiB
  return [
    ['Kind', host.guest === null ? 'node' : html`${host.guest.type} on ${link('host', host.guest.node)}`],
    ['Platform', host.platform],
    ['Number', host.id],
    ['VMID', host.guest?.vmid ?? null],
    ['Memory', host.memoryMiB === undefined ? null : written(host.memoryMiB)],
    ['Disk', disk === undefined ? null : written(disk * 1024)],
    ['Tags', host.tags.length === 0 ? null : host.tags.join(', ')],
    ['Guests', guests.length === 0 ? null : links('host', guests)],
    ['Defined in', html`<code>${hostFile(host)}</code>`],
  ]
}

function addressRows({ lab }: Documentation, { addresses }: Host): readonly (readonly Value[])[] {
  return Object.values(addresses).map((attachment) => [
    link('network', attachment.network),
    stacked(attachment.addresses.map(({ ip, prefix }) => mono(`${ip}/${prefix}`))),
    attachment.port ?? lab.networks[attachment.network]?.interface ?? '',
    stacked(attachment.gateways.map(mono)),
  ])
}

/** Other hosts that miss something, whether their group goes on or not. */
function lossesOf(host: Host, own: readonly Aftermath[]): Markup {
  const death = own.find(({ carrier }) => carrier === null)
  const away = (death?.away ?? []).map((id) => id.split('@')[1] ?? '')
  const others = [...new Set(away)].filter((name) => name !== '' && name !== host.name)
  if (others.length === 0) return html`<p>No other host depends on it.</p>`
  return html`<p>${links('host', others)} ${others.length === 1 ? 'depends' : 'depend'} on it.</p>`
}

function partsOf({ parts }: Bundle): Markup {
  const rows = parts.map((part): readonly Value[] => [
    html`<a href="service-${part.service}.html">${part.id}</a>`,
    stacked(unitsOf(part).map(mono)),
    Object.keys(part.needs.packages).join(', '),
    stacked(part.probe.map(({ title }) => title)),
  ])
  return html`<h2>What runs on it</h2>
    ${table({ label: 'What runs on it' }, ['Part', 'Units', 'Packages', 'Works when'], rows)}`
}

/** Units that are told something when a file of the part changes, or when the part goes. */
export function unitsOf({ files, onRemove }: Pick<PartManifest, 'files' | 'onRemove'>): readonly string[] {
  const acts: readonly Act[] = [...files.flatMap(({ onChange }) => onChange.acts), ...onRemove.acts]
  return [...new Set(acts.flatMap((act) => ('unit' in act ? [act.unit] : [])))].toSorted()
}

function filesOf(
  { rendering }: Documentation,
  { host, parts }: Bundle,
  shared: ReadonlyMap<Sha256, SharedText>,
): Markup {
  const files = parts.flatMap((part) => part.files).toSorted((a, b) => (a.path < b.path ? -1 : 1))
  // A browser opens what holds the place that a link leads to.
  const shown = files.map(
    ({ path, mode, owner, own, content }) =>
      html`<details>
        <summary><code>${path}</code></summary>
        <p class="quiet" id="${path}">
          ${mode} ${owner}${own === undefined ? '' : ', only these entries: others write to this file as well'}
        </p>
        ${elsewhere(host, shared.get(content)) ?? verbatim(shownText(rendering.contents[content] ?? []))}
      </details>`,
  )
  return html`<h2>Files</h2>
    ${shown}`
}

/** Null where the text is written out on this page. */
function elsewhere(host: string, shared: SharedText | undefined): Markup | null {
  if (shared === undefined || shared.host === host) return null
  return html`<p>${shared.hosts} hosts have the same text: see ${fileLink(shared.host, shared.path, shared.host)}.</p>`
}

/** A browser leaves out the first newline in it. */
function verbatim(text: string): Markup {
  return html`<pre tabindex="0">${'\n'}${text}</pre>`
}

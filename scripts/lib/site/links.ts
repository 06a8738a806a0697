/** Links between the pages. The schema already restricts names, but they are escaped anyway. */
import type { Lab } from '../../../renderers/renderer.ts'
import { html, type Markup, type MarkupValue } from './markup.ts'

/** The kinds of objects that each get their own page. */
export type DetailPageKind = 'host' | 'network' | 'service'

/** For example "host-pve1.html". */
export function detailPageUrl(kind: DetailPageKind, name: string): string {
  return `${kind}-${encodeURIComponent(name)}.html`
}

/** Links a name to its page. */
export function pageLink(kind: DetailPageKind, name: string): Markup {
  return html`<a href="${detailPageUrl(kind, name)}">${name}</a>`
}

/** Links each name to its page, separated by commas. */
export function pageLinkList(kind: DetailPageKind, names: readonly string[]): Markup {
  return joinWithCommas(names.map((name) => pageLink(kind, name)))
}

/** Links to a file on a host's page. */
export function hostFileLink(host: string, path: string, text: string): Markup {
  return html`<a href="host-${host}.html#${encodeURI(path)}">${text}</a>`
}

export function joinWithCommas(items: readonly MarkupValue[]): Markup {
  return html`${items.map((item, index) => [index === 0 ? '' : ', ', item])}`
}

/** Links an ID such as "keepalived.services@pve1" to the page of its service or, failing that, of its host. */
export function groupOrMemberLink(lab: Lab, id: string): Markup {
  const service = id.split(/[.@]/)[0] ?? ''
  const host = id.split('@')[1] ?? ''
  if (Object.hasOwn(lab.services, service)) return html`<a href="${detailPageUrl('service', service)}">${id}</a>`
  return Object.hasOwn(lab.hosts, host) ? html`<a href="${detailPageUrl('host', host)}">${id}</a>` : html`${id}`
}

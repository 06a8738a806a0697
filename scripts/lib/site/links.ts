/** Links between the pages. The schema already restricts names, but they are escaped anyway. */
import type { Lab } from '../../../renderers/renderer.ts'
import { html, type Markup, type HtmlTemplateValue } from './markup.ts'

/** The kinds of objects that each get their own page. */
export type DocsSiteDetailPageKind = 'host' | 'network' | 'service'

/** For example "host-pve1.html". */
export function docsSiteDetailPageUrl(kind: DocsSiteDetailPageKind, name: string): string {
  return `${kind}-${encodeURIComponent(name)}.html`
}

/** Links a name to its page. */
export function htmlLinkToDetailPage(kind: DocsSiteDetailPageKind, name: string): Markup {
  return html`<a href="${docsSiteDetailPageUrl(kind, name)}">${name}</a>`
}

/** Links each name to its page, separated by commas. */
export function htmlLinksToDetailPages(kind: DocsSiteDetailPageKind, names: readonly string[]): Markup {
  return joinHtmlWithCommas(names.map((name) => htmlLinkToDetailPage(kind, name)))
}

/** Links to a file on a host's page. */
export function htmlLinkToHostFile(host: string, path: string, text: string): Markup {
  return html`<a href="host-${host}.html#${encodeURI(path)}">${text}</a>`
}

export function joinHtmlWithCommas(items: readonly HtmlTemplateValue[]): Markup {
  return html`${items.map((item, index) => [index === 0 ? '' : ', ', item])}`
}

/** Links an ID such as "keepalived.services@pve1" to the page of its service or, failing that, of its host. */
export function htmlLinkForGroupOrMemberId(lab: Lab, id: string): Markup {
  const service = id.split(/[.@]/)[0] ?? ''
  const host = id.split('@')[1] ?? ''
  if (Object.hasOwn(lab.services, service))
    return html`<a href="${docsSiteDetailPageUrl('service', service)}">${id}</a>`
  return Object.hasOwn(lab.hosts, host) ? html`<a href="${docsSiteDetailPageUrl('host', host)}">${id}</a>` : html`${id}`
}

/** Links between the pages. The schema already restricts names, but they are escaped anyway. */
import type { Lab } from '../../../renderers/renderer.ts'
import type { ServiceConfigValue } from '../analysis/address-plan.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'

/** The kinds of objects that each get their own page. */
export type PageKind = 'host' | 'network' | 'service'

/** For example "host-pve1.html". */
export function docsSiteDetailPageUrl(kind: PageKind, name: string): string {
  return `${kind}-${encodeURIComponent(name)}.html`
}

/** Links a name to its page. */
export function pageLink(kind: PageKind, name: string): Markup {
  return html`<a href="${docsSiteDetailPageUrl(kind, name)}">${name}</a>`
}

/** Links each name to its page, separated by commas. */
export function pageLinks(kind: PageKind, names: readonly string[]): Markup {
  return joinHtmlWithCommas(names.map((name) => pageLink(kind, name)))
}

/** Links to a file on a host's page. */
export function htmlLinkToHostFile(host: string, path: string, text: string): Markup {
  return html`<a href="host-${host}.html#${encodeURI(path)}">${text}</a>`
}

export function joinHtmlWithCommas(items: readonly HtmlValue[]): Markup {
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

/** A host that is being removed from the lab has no page, so it is only named. */
export function hostLinks({ hosts }: Lab, names: readonly string[]): Markup {
  return joinHtmlWithCommas(names.map((name) => (Object.hasOwn(hosts, name) ? pageLink('host', name) : name)))
}

/** For example "dnsmasq: reservations vdi1 address". */
export function settingLabel({ service, path }: ServiceConfigValue): Markup {
  return html`${pageLink('service', service)}: ${path.join(' ')}`
}

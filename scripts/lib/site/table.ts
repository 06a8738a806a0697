/** HTML tables and lists. On a phone, each row of a table becomes a block of labelled lines. */
import type { Host } from '../../../renderers/renderer.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'

export type HtmlRow = readonly HtmlValue[]

export interface HtmlTableOptions {
  /** The table's accessible name, for screen readers. */
  readonly label: string
  /** Both kinds can be sorted by any column. An index is also searchable. */
  readonly kind?: 'sortable' | 'index'
  /** Set if the columns are so few and short that they fit side by side on a phone. */
  readonly isNarrow?: true
}

/** The first cell of each row is its row header. */
export function htmlTable(options: HtmlTableOptions, heads: readonly string[], rows: readonly HtmlRow[]): Markup {
  const { label, kind, isNarrow } = options
  const body = rows.map(
    ([first = null, ...rest]) =>
      html`<tr>
        <th scope="row">${first}</th>
        ${rest.map((cell, index) => html`<td data-label="${heads[index + 1] ?? ''}">${cell}</td>`)}
      </tr> `,
  )
  return html`<div class="scroll">
    <table class="${isNarrow === true ? 'narrow' : 'stacked'} ${kind ?? ''}" aria-label="${label}">
      <thead>
        <tr>
          ${heads.map((head) => html`<th scope="col">${head}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${body}
      </tbody>
    </table>
  </div>`
}

/** Omits entries whose value is null. */
export function htmlDefinitionList(items: readonly (readonly [name: string, value: HtmlValue])[]): Markup {
  const present = items.filter(([, value]) => value !== null)
  return html`<dl class="facts">
    ${present.map(
      ([name, value]) =>
        html`<dt>${name}</dt>
          <dd>${value}</dd>`,
    )}
  </dl>`
}

/** Shows the items one below the other. Without items it leaves a cell empty, so that a phone omits the cell. */
export function htmlPlainList(items: readonly HtmlValue[]): Markup {
  if (items.length === 0) return html``
  return html`<ul class="plain">
    ${items.map((item) => html`<li>${item}</li>`)}
  </ul>`
}

/** For technical values such as addresses. */
export function monospaceSpan(text: string): Markup {
  return html`<span class="mono">${text}</span>`
}

export function addressList(addresses: Host['addresses'][string]['addresses']): HtmlValue {
  if (addresses.length === 0) return 'DHCP'
  return htmlPlainList(addresses.map(({ ip, prefix }) => monospaceSpan(`${ip}/${prefix}`)))
}

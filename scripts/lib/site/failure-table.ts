/** An HTML table of failures and their impact. */
import type { Lab } from '../../../renderers/renderer.ts'
import type { FailureImpact } from '../analysis/failure-impact.ts'
import { recoversAfterFailover, type GroupCapacity } from '../analysis/group-capacity.ts'
import { formatRemainingCapacity, describeFailovers, groupNotableFailures } from '../review/text/failures-text.ts'
import type { SiteData } from './site-data.ts'
import { pageLink, groupOrMemberLink, pageLinkList } from './links.ts'
import { html, type Markup, type MarkupValue } from './markup.ts'
import { htmlPlainList, htmlTable } from './table.ts'

const outcomeLabels = {
  outage: html`<span class="bad">outage</span>`,
  pause: html`<span class="doubtful">recovers within minutes</span>`,
  'no-margin': html`<span class="doubtful">keeps running; one more failure may cause an outage</span>`,
  fine: html`<span class="good">keeps running</span>`,
} as const

/** Failures with the same impact share a row. */
export function failureImpactTable({ lab }: SiteData, failures: readonly FailureImpact[]): Markup {
  const rows = groupNotableFailures(failures).same.map((same): readonly MarkupValue[] => {
    const [first] = same as [FailureImpact]
    const { outcome, groups } = first
    return [
      htmlPlainList(same.map((failure) => failureLabel(lab, failure))),
      outcomeLabels[outcome],
      groups.length === 0
        ? 'nothing stops working'
        : htmlPlainList(groups.map((group) => remainingCapacity(group, groupOrMemberLink(lab, group.group)))),
      htmlPlainList(describeFailovers(first)),
    ]
  })
  return htmlTable(
    { label: 'Failures', kind: 'sortable' },
    ['What fails', 'Outcome', 'Still available', 'Failover'],
    rows,
  )
}

function failureLabel(lab: Lab, { network, carrier, hosts }: FailureImpact): MarkupValue {
  if (network !== null) return html`the network ${pageLink('network', network)}`
  return carrier === null ? pageLinkList('host', hosts) : groupOrMemberLink(lab, carrier)
}

function remainingCapacity(remainder: GroupCapacity, name: Markup): Markup {
  const tone = remainder.margin >= 0 ? 'quiet' : recoversAfterFailover(remainder) ? 'doubtful' : 'bad'
  return html`${name} <span class="${tone}">${formatRemainingCapacity(remainder)}</span>`
}

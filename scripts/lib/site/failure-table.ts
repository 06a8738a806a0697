/** An HTML table of failures and their impact. */
import type { Lab } from '../../../renderers/renderer.ts'
import { recoversAfterFailover, type GroupCapacity } from '../analysis/group-capacity.ts'
import {
  formatGroupCapacityAfterFailure,
  describeFailovers,
  groupNotableFailuresByImpact,
} from '../review/text/failures-text.ts'
import type { FailureImpact } from '../analysis/analyze-failures.ts'
import type { DocsSiteInputData } from './site-data.ts'
import { htmlLinkToDetailPage, htmlLinkForGroupOrMemberId, htmlLinksToDetailPages } from './links.ts'
import { html, type Markup, type HtmlTemplateValue } from './markup.ts'
import { htmlPlainList, htmlTable } from './table.ts'

const outcomeLabels = {
  outage: html`<span class="bad">outage</span>`,
  pause: html`<span class="doubtful">recovers within minutes</span>`,
  'no-margin': html`<span class="doubtful">keeps running; one more failure may cause an outage</span>`,
  fine: html`<span class="good">keeps running</span>`,
} as const

/** Failures with the same impact share a row. */
export function failureImpactHtmlTable({ lab }: DocsSiteInputData, failures: readonly FailureImpact[]): Markup {
  const rows = groupNotableFailuresByImpact(failures).same.map((same): readonly HtmlTemplateValue[] => {
    const [first] = same as [FailureImpact]
    const { outcome, groups } = first
    return [
      htmlPlainList(same.map((failure) => failureLabel(lab, failure))),
      first.isUncertain === true ? html`<span class="doubtful">unknown</span>` : outcomeLabels[outcome],
      groups.length === 0
        ? 'nothing stops working'
        : htmlPlainList(groups.map((group) => remainingCapacity(group, htmlLinkForGroupOrMemberId(lab, group.group)))),
      htmlPlainList(describeFailovers(first)),
    ]
  })
  return htmlTable(
    { label: 'Failures', kind: 'sortable' },
    ['What fails', 'Outcome', 'Still available', 'Failover'],
    rows,
  )
}

function failureLabel(lab: Lab, { network, carrier, hosts }: FailureImpact): HtmlTemplateValue {
  if (network !== null) return html`the network ${htmlLinkToDetailPage('network', network)}`
  return carrier === null ? htmlLinksToDetailPages('host', hosts) : htmlLinkForGroupOrMemberId(lab, carrier)
}

function remainingCapacity(remainder: GroupCapacity, name: Markup): Markup {
  const tone = remainder.margin >= 0 ? 'quiet' : recoversAfterFailover(remainder) ? 'doubtful' : 'bad'
  return html`${name} <span class="${tone}">${formatGroupCapacityAfterFailure(remainder)}</span>`
}

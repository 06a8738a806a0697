/** The page that shows the impact of every failure, and how to fix single points of failure. */
import { collectFailureFixes, type FailureImpact } from '../analysis/analyze-failures.ts'
import type { Problem } from '../definition/problem.ts'
import {
  groupNotableFailuresByImpact,
  formatGroupCapacityAfterFailure,
  describeFailovers,
} from '../review/text/failures-text.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { recoversAfterFailover, type GroupCapacity } from '../analysis/group-capacity.ts'
import type { SiteData, SitePage } from './site-data.ts'
import { html, type Markup, type HtmlValue } from './markup.ts'
import { htmlTable, htmlPlainList } from './table.ts'
import { pageLink, htmlLinkForGroupOrMemberId, pageLinks } from './links.ts'

export function failureAnalysisHtmlPage(site: SiteData): SitePage {
  const { pairsLeftOut } = groupNotableFailuresByImpact(site.failures)
  const { fixes: points, failoverProblems, linkProblems } = collectFailureFixes(site.failures, site.locate)
  const content = html`<h1>When something fails</h1>
    <p class="lead">
      ${points.length === 0 ? 'No single point of failure.' : `${pluralize(points.length, 'single point')} of failure.`}
    </p>
    ${points.length === 0 ? null : fixTable('Single points of failure', 'Problem', points)}
    ${
      failoverProblems.length === 0
        ? null
        : html`<h2>Guests that may fail to start on another node</h2>
            ${fixTable('Guests that may fail to start on another node', 'Why', failoverProblems)}`
    }
    ${
      linkProblems.length === 0
        ? null
        : html`<h2>Link failures between two nodes</h2>
            ${fixTable('Link failures between two nodes', 'Problem', linkProblems)}`
    }
    <h2>All failures</h2>
    <p>
      Covers the failure of each node, guest, network carrier and link between two nodes, and of any two nodes at once.
      ${pairsLeftOut === null ? '' : `${pairsLeftOut.charAt(0).toUpperCase()}${pairsLeftOut.slice(1)}.`}
    </p>
    ${failureImpactHtmlTable(site, site.failures)}`
  return { file: 'failures.html', title: 'When something fails', content }
}

export function fixTable(label: string, what: string, problems: readonly Problem[]): Markup {
  const rows = problems.map(({ file, line, message, help }) => [message, help, html`<code>${file}:${line}</code>`])
  return htmlTable({ label }, [what, 'What to do', 'Where'], rows)
}

const outcomeLabels = {
  outage: html`<span class="bad">outage</span>`,
  pause: html`<span class="doubtful">recovers within minutes</span>`,
  'no-margin': html`<span class="doubtful">keeps running; one more failure may cause an outage</span>`,
  fine: html`<span class="good">keeps running</span>`,
} as const

/** Failures with the same impact share a row. */
export function failureImpactHtmlTable({ lab }: SiteData, failures: readonly FailureImpact[]): Markup {
  const rows = groupNotableFailuresByImpact(failures).same.map((same) => {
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
  const heads = ['What fails', 'Outcome', 'Still available', 'Failover']
  return htmlTable({ label: 'Failures', kind: 'sortable' }, heads, rows)
}

function failureLabel(lab: Lab, { network, carrier, hosts }: FailureImpact): HtmlValue {
  if (network !== null) return html`the network ${pageLink('network', network)}`
  return carrier === null ? pageLinks('host', hosts) : htmlLinkForGroupOrMemberId(lab, carrier)
}

function remainingCapacity(remainder: GroupCapacity, name: Markup): Markup {
  const tone = remainder.margin >= 0 ? 'quiet' : recoversAfterFailover(remainder) ? 'doubtful' : 'bad'
  return html`${name} <span class="${tone}">${formatGroupCapacityAfterFailure(remainder)}</span>`
}

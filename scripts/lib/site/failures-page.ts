/** The page that shows the impact of every failure, and how to fix single points of failure. */
import { collectFaultToleranceSuggestions } from '../analysis/analyze-failures.ts'
import type { Problem } from '../definition/problem.ts'
import { groupNotableFailuresByImpact } from '../review/text/failures-text.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { DocsSiteInputData } from './site-data.ts'
import { failureImpactHtmlTable } from './failure-table.ts'
import { html, type Markup } from './markup.ts'
import type { DocsSitePageContent } from './page-layout.ts'
import { htmlTable } from './table.ts'

export function failureAnalysisHtmlPage(site: DocsSiteInputData): DocsSitePageContent {
  const { pairsLeftOut } = groupNotableFailuresByImpact(site.failures)
  const { fixes: points, failoverProblems, linkProblems } = collectFaultToleranceSuggestions(site.failures, site.locate)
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

function fixTable(label: string, what: string, problems: readonly Problem[]): Markup {
  const rows = problems.map(({ file, line, message, help }) => [message, help, html`<code>${file}:${line}</code>`])
  return htmlTable({ label }, [what, 'What to do', 'Where'], rows)
}

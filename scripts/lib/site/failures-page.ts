/** What every failure costs, and where a single point of failure can be fixed. */
import { fixesOf } from '../analysis/fixes.ts'
import type { Problem } from '../definition/problem.ts'
import { told } from '../review/text/failures-text.ts'
import type { Documentation } from './documentation.ts'
import { failureTable } from './failure-table.ts'
import { html, type Markup } from './markup.ts'
import type { PageContent } from './page.ts'
import { table } from './table.ts'
import { plural } from '../plural.ts'

export function failuresPage(all: Documentation): PageContent {
  const { pairsLeftOut } = told(all.failures)
  const { fixes: points, strays, lines } = fixesOf(all.failures, all.located)
  const content = html`<h1>When something fails</h1>
    <p class="lead">
      ${
        points.length === 0
          ? 'No single point of failure: any one thing may fail, and everything goes on.'
          : `${plural(points.length, 'single point')} of failure.`
      }
    </p>
    ${points.length === 0 ? null : fixTable('Single points of failure', 'Problem', points)}
    ${
      strays.length === 0
        ? null
        : html`<h2>Guests that may not start on another node</h2>
            ${fixTable('Guests that may not start on another node', 'Why', strays)}`
    }
    ${
      lines.length === 0
        ? null
        : html`<h2>A broken line between two nodes</h2>
            ${fixTable('A broken line between two nodes', 'Problem', lines)}`
    }
    <h2>Every failure</h2>
    <p>
      Each node, guest, carrier of a network and line between two nodes by itself, and any two nodes at once.
      ${pairsLeftOut === null ? '' : `${pairsLeftOut.charAt(0).toUpperCase()}${pairsLeftOut.slice(1)}.`}
    </p>
    ${failureTable(all, all.failures)}`
  return { file: 'failures.html', title: 'When something fails', content }
}

function fixTable(label: string, what: string, problems: readonly Problem[]): Markup {
  const rows = problems.map(({ file, line, message, help }) => [message, help, html`<code>${file}:${line}</code>`])
  return table({ label }, [what, 'What to do', 'Where'], rows)
}

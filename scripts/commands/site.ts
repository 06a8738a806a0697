/**
 * `quorate site`: generates the lab's documentation as web pages. Needs no key, and contacts hosts only with --live.
 */
import { join, resolve } from 'node:path'
import { analyzeFailureScenarios } from '../lib/analysis/analyze-failures.ts'
import { addLateFindings } from '../cli/late-findings.ts'
import { unusedAcceptanceRule } from '../lib/definition/accepted-warnings.ts'
import { describeCurrentRevision } from '../lib/bundle/revisions/git.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { buildLabRequirementReports } from '../lib/review/text/requirements-text.ts'
import { readReviewFolder } from '../lib/review/github/review-folder.ts'
import type { LiveLabState } from '../lib/site/live-state.ts'
import { generateDocsSitePages } from '../lib/site/generate-pages.ts'
import { writeDocsSiteAtomically } from '../lib/site/write-site.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import { printJsonLine } from '../cli/print-result.ts'
import { sumBy } from '../../renderers/shared/collections.ts'
import { loadLab } from '../cli/load-lab.ts'

export interface SiteCommandOptions extends HostCommandOptions {
  /** Output folder. */
  readonly out?: string
  /** A folder that may contain rollout.json and rehearsal.json. */
  readonly review?: string
  /**
   * Also query the hosts for their deployed state. Without this option, the same commit always gives identical output.
   */
  readonly live: boolean
}

/**
 * Writes the pages and prints their location. Throws a FailureError if the lab cannot be rendered or the folder
 * contains other files.
 */
export async function runSiteCommand(options: SiteCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  if (options.out === undefined) {
    const what = 'no output folder was given'
    throw failed('usage', 'command line', { what, now: 'nothing was written', next: 'add --out DIR', exit: 2 })
  }
  const loaded = await loadLab(options.lab, terminal)
  const { lab, rendering, definition, repoRoot, renderers } = loaded
  const { evaluated, definition: checked } = await addLateFindings(loaded)
  const review = options.review === undefined ? null : await readReviewFolder(options.review)
  const live = options.live ? await queryLiveState(options, terminal) : null
  const pages = generateDocsSitePages({
    lab,
    title: definition.title,
    revision: await describeCurrentRevision(repoRoot),
    rendering,
    renderers,
    problems: [...definition.problems, ...checked.problems.filter(({ rule }) => rule === unusedAcceptanceRule)],
    acceptances: definition.acceptances,
    requirements: buildLabRequirementReports(evaluated, definition.locate),
    failures: analyzeFailureScenarios(lab, rendering, renderers),
    locate: definition.locate,
    live,
    plan: review?.plan ?? null,
    rehearsal: review?.rehearsal ?? null,
  })
  await writeDocsSiteAtomically(pages, resolve(options.out))
  const bytes = sumBy(pages, ({ text }) => Buffer.byteLength(text))
  const index = join(options.out, 'index.html')
  terminal.note(`wrote ${pages.length} pages (${Math.ceil(bytes / 1024)} KiB); open ${index}\n`)
  if (options.json) printJsonLine(terminal, { format: 1, lab: lab.name, index, pages: pages.length, bytes })
  return 0
}

/** Imports the SSH code lazily, because only --live needs it. */
async function queryLiveState(options: SiteCommandOptions, terminal: TerminalOutput): Promise<LiveLabState> {
  const { queryLabStatus } = await import('../cli/query-status.ts')
  const at = new Date().toISOString()
  return { at, state: await queryLabStatus({ ...options, host: [] }, terminal) }
}

/**
 * `quorate site`: generates the lab's documentation as web pages. Needs no key, and contacts hosts only with --live.
 */
import { join } from 'node:path'
import { describeCurrentRevision } from '../lib/bundle/revisions/git.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { readReviewFolder } from '../lib/review/github/review-folder.ts'
import type { LiveLabState } from '../lib/site/live-state.ts'
import { writeLabSite } from '../cli/lab-site.ts'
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
  const review = options.review === undefined ? null : await readReviewFolder(options.review)
  const live = options.live ? await queryLiveState(options, terminal) : null
  const revision = await describeCurrentRevision(loaded.repoRoot)
  const extras = { revision, live, plan: review?.plan ?? null, rehearsal: review?.rehearsal ?? null }
  const pages = await writeLabSite(loaded, extras, options.out)
  const bytes = sumBy(pages, ({ text }) => Buffer.byteLength(text))
  const index = join(options.out, 'index.html')
  terminal.note(`wrote ${pages.length} pages (${Math.ceil(bytes / 1024)} KiB); open ${index}\n`)
  if (options.json) printJsonLine(terminal, { format: 1, lab: loaded.lab.name, index, pages: pages.length, bytes })
  return 0
}

/** Imports the SSH code lazily, because only --live needs it. */
async function queryLiveState(options: SiteCommandOptions, terminal: TerminalOutput): Promise<LiveLabState> {
  const { queryLabStatus } = await import('../cli/query-status.ts')
  const at = new Date().toISOString()
  return { at, state: await queryLabStatus({ ...options, host: [] }, terminal) }
}

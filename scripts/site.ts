/** `quorate site`: the lab's documentation as web pages, from its definition. No key is asked for, and no host unless that is wanted. */
import { join, resolve } from 'node:path'
import { aftermaths } from './lib/analysis/aftermath.ts'
import { evaluate } from './lib/analysis/evaluate.ts'
import { currentRevision } from './lib/bundle/revisions/current-revision.ts'
import { requireLab } from './lib/bundle/lab-rendering.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { requirementReports } from './lib/review/text/requirements-text.ts'
import { readReview } from './lib/review/github/review-folder.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Live } from './lib/site/live.ts'
import { sitePages } from './lib/site/pages.ts'
import { writeSite } from './lib/site/write-site.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'

export interface SiteOptions extends HostOptions {
  /** The folder to write to. */
  readonly out?: string
  /** A folder that may hold rollout.json and rehearsal.json. */
  readonly review?: string
  /** Ask the hosts what they are at; without it the same commit gives the same bytes. */
  readonly live: boolean
}

/** Writes the pages and says where. Throws a FailureError for a lab that cannot be rendered and for a folder that holds something else. */
export async function site(options: SiteOptions, terminal: Terminal): Promise<Exit> {
  if (options.out === undefined) throw nowhere
  const folder = resolve(options.lab)
  const repoRoot = repoRootOf(folder)
  const renderers = await loadRenderers(repoRoot)
  const { lab, rendering, definition } = await requireLab(folder, repoRoot, renderers, terminal)
  const evaluated = evaluate(definition.requirements, lab, rendering, renderers)
  const review = options.review === undefined ? null : await readReview(options.review)
  const live = options.live ? await askHosts(options, terminal) : null
  const pages = sitePages({
    lab,
    title: definition.title,
    revision: await currentRevision(repoRoot),
    rendering,
    renderers,
    problems: definition.problems,
    requirements: requirementReports(evaluated, definition.located),
    failures: aftermaths(lab, rendering, renderers),
    located: definition.located,
    live,
    plan: review?.plan ?? null,
    rehearsal: review?.rehearsal ?? null,
  })
  await writeSite(pages, resolve(options.out))
  const bytes = pages.reduce((sum, { text }) => sum + Buffer.byteLength(text), 0)
  const index = join(options.out, 'index.html')
  terminal.note(`${pages.length} pages, ${Math.ceil(bytes / 1024)} KiB: open ${index}\n`)
  if (options.json) terminal.out(`${JSON.stringify({ format: 1, lab: lab.name, index, pages: pages.length, bytes })}\n`)
  return 0
}

/** What reaches hosts is loaded for this alone. */
async function askHosts(options: SiteOptions, terminal: Terminal): Promise<Live> {
  const { labState } = await import('./status.ts')
  const at = new Date().toISOString()
  return { at, state: await labState({ ...options, host: [] }, terminal) }
}

const nowhere = new FailureError(
  {
    code: 'usage',
    what: 'nothing says where to write the pages',
    where: 'command line',
    now: 'nothing was written',
    next: 'add --out DIR',
  },
  2,
)

/** `quorate render`: writes every host's bundle as folders, or prints them as one JSON document. */
import { resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { restrictRenderingToHosts } from '../lib/bundle/select-hosts.ts'
import { writeHostBundlesToFolder } from '../lib/bundle/write-bundles.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { printJsonLine } from '../cli/print-result.ts'

export interface RenderCommandOptions extends LabCommandOptions {
  /** Output folder. */
  readonly out?: string
  /** Render only these hosts. Empty means all. */
  readonly host: readonly string[]
}

/** Renders the lab and writes or prints the hosts' files. */
export async function runRenderCommand(options: RenderCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  if (options.out === undefined && !options.json) throw missingOutputError
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const fullRendering = await renderLabOrThrow(lab, repoRoot, await loadServiceRenderers(repoRoot), terminal)
  const rendering = restrictRenderingToHosts(fullRendering, options.host)
  if (options.out !== undefined) {
    const files = await writeHostBundlesToFolder(rendering, resolve(options.out))
    terminal.note(`wrote ${files} files for ${Object.keys(rendering.hosts).length} hosts to ${options.out}\n`)
  }
  if (options.json) printJsonLine(terminal, sortKeysDeep(rendering))
  return 0
}

const missingOutputError = failed('usage', 'command line', {
  what: 'no output folder was given',
  now: 'nothing was written',
  next: 'add --out DIR, or --json to print one document on standard output',
  exit: 2,
})

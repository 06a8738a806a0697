/** `quorate render`: writes every host's bundle as folders, or prints them as one JSON document. */
import { resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { restrictRenderingToHosts } from '../lib/bundle/select-hosts.ts'
import { writeHostBundlesToFolder } from '../lib/bundle/write-bundles.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { printExactJsonLine, printJsonLine } from '../cli/print-result.ts'
import { loadLab } from '../cli/load-lab.ts'
import { hideSecretsInRendering } from '../lib/bundle/hide-secrets.ts'
import { isRenderingForOtherVersion } from '../lib/bundle/revisions/render-with-own-version.ts'

export interface RenderCommandOptions extends LabCommandOptions {
  /** Output folder. */
  readonly out?: string
  /** Render only these hosts. Empty means all. */
  readonly host: readonly string[]
}

/** Renders the lab and writes or prints the hosts' files. */
export async function runRenderCommand(options: RenderCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  if (options.out === undefined && !options.json) {
    const what = 'no output folder was given'
    const next = 'add --out DIR, or --json to print one document on standard output'
    throw failed('usage', 'command line', { what, now: 'nothing was written', next, exit: 2 })
  }
  if (options.json && isRenderingForOtherVersion(process.env)) return await printExactRendering(options.lab, terminal)

  const loaded = await loadLab(options.lab, terminal)
  const rendering = restrictRenderingToHosts(hideSecretsInRendering(loaded.rendering), options.host)
  if (options.out !== undefined) {
    const files = await writeHostBundlesToFolder(rendering, resolve(options.out))
    terminal.note(`wrote ${files} files for ${Object.keys(rendering.hosts).length} hosts to ${options.out}\n`)
  }
  if (options.json) printJsonLine(terminal, sortKeysDeep(rendering))
  return 0
}

/** The other version may deploy this rendering, so nothing in it is hidden. It reads an earlier commit, as a rollback does. */
async function printExactRendering(lab: string, terminal: TerminalOutput): Promise<ExitCode> {
  const report = { colour: false, note: (text: string) => terminal.note(text) }
  const { rendering } = await loadLab(lab, report, { isLenient: true })
  printExactJsonLine(terminal, sortKeysDeep(rendering))
  return 0
}

/** `quorate failures`: what is lost when a node, a guest or what carries a network fails, and when two nodes do. */
import { resolve } from 'node:path'
import type { Finding } from '../renderers/renderer.ts'
import { aftermaths, type Aftermath } from './lib/analysis/aftermath.ts'
import { fixesOf } from './lib/analysis/fixes.ts'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { requireLab } from './lib/bundle/lab-rendering.ts'
import type { Definition } from './lib/definition/definition.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import type { Exit } from './lib/failure.ts'
import { failuresText } from './lib/review/text/failures-text.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import type { LabOptions } from './cli/options.ts'

export type FailuresOptions = LabOptions

/** Prints them, the worst first. Throws a FailureError for a lab that cannot be rendered. */
export async function failures(options: FailuresOptions, terminal: Terminal): Promise<Exit> {
  const folder = resolve(options.lab)
  const repoRoot = repoRootOf(folder)
  const renderers = await loadRenderers(repoRoot)
  const { lab, rendering, definition } = await requireLab(folder, repoRoot, renderers, terminal)
  const all = aftermaths(lab, rendering, renderers)
  terminal.out(
    options.json
      ? `${JSON.stringify(sortedKeys(document(lab.name, all, definition)), null, 2)}\n`
      : failuresText(all, fixesOf(all, definition.located), terminal.columns),
  )
  return 0
}

/** What --json prints. Its format 1 calls a fix "mend". */
function document(lab: string, all: readonly Aftermath[], definition: Definition) {
  const placed = (finding: Finding) => {
    const { file, line, message, help } = definition.located(finding)
    return { file, line, message, help }
  }
  const failed = all.map(({ fixes, restarts, ...rest }) => ({
    ...rest,
    restarts: restarts.map(({ fix, ...restart }) => ({ ...restart, mend: fix === null ? null : placed(fix) })),
    mends: fixes.map(placed),
  }))
  return { format: 1, lab, failures: failed }
}

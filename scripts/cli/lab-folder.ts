/** Loads the lab that --lab names. */
import { resolve } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { loadValidLabOrThrow, type LabProblemReporter, type ValidLab } from '../lib/bundle/load-lab.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import type { TerminalOutput } from './terminal.ts'

export interface LabLocation {
  /** The absolute path of the lab. */
  readonly folder: string
  readonly repoRoot: string
  /** Includes the repository's custom renderers. */
  readonly renderers: readonly Renderer[]
}

/** Reports the lab's problems. Throws a FailureError (exit 1) if it has errors. */
export async function loadLab(path: string, report: LabProblemReporter): Promise<LabLocation & ValidLab> {
  const { folder, repoRoot, renderers } = await locateLab(path)
  return { folder, repoRoot, renderers, ...(await loadValidLabOrThrow(folder, repoRoot, renderers, report)) }
}

/** The lab need not exist or be valid. */
export async function locateLab(path: string): Promise<LabLocation> {
  const folder = resolve(path)
  const repoRoot = findRepoRoot(folder)
  return { folder, repoRoot, renderers: await loadServiceRenderers(repoRoot) }
}

/** For the commands that work on hosts: prints nothing about a lab that has only warnings. */
export function withoutWarnings(terminal: TerminalOutput): LabProblemReporter {
  const { colour, wrapColumns } = terminal
  return { note: (text) => terminal.note(text), colour, wrapColumns, warnings: false }
}

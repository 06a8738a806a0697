/** Loads and renders the lab that --lab names. */
import {
  loadValidLabOrThrow,
  type LabProblemReporter,
  type LoadOptions,
  type ValidLab,
} from '../lib/bundle/load-lab.ts'
import type { TerminalOutput } from './terminal.ts'
import { locateLab, type LabLocation } from './lab-folder.ts'

/** Reports the lab's problems. Throws a FailureError (exit 1) if it has errors. */
export async function loadLab(
  path: string,
  report: LabProblemReporter,
  options?: LoadOptions,
): Promise<LabLocation & ValidLab> {
  const { folder, repoRoot, renderers } = await locateLab(path)
  return { folder, repoRoot, renderers, ...(await loadValidLabOrThrow(folder, repoRoot, renderers, report, options)) }
}

/** For the commands that work on hosts: prints nothing about a lab that has only warnings. */
export function withoutWarnings(terminal: TerminalOutput): LabProblemReporter {
  const { colour, wrapColumns, hideValues } = terminal
  return { note: (text) => terminal.note(text), colour, wrapColumns, hideValues, warnings: false }
}

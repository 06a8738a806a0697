/** Builds the review that a pull request with the working tree would get, for use outside a workflow. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { printCheck } from '../commands/check.ts'
import { printDiff } from '../commands/diff.ts'
import { readReviewFolder } from '../lib/review/github/review-folder.ts'
import { printPlan } from '../commands/plan.ts'
import type { TerminalOutput } from './terminal.ts'
import { renderLabFolder } from '../lib/bundle/load-lab.ts'
import type { ExitCode } from '../lib/failure.ts'
import { locateLab } from './lab-folder.ts'
import { compareLabForReview } from './review-comparison.ts'

/**
 * Collects the output of check, diff and plan, which share one rendering of each lab. Errors in the lab definition become part of the review. All
 * other errors are thrown.
 */
export async function buildWorkingTreeReview(
  lab: string,
  base: string | undefined,
  terminal: TerminalOutput,
): ReturnType<typeof readReviewFolder> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-review-'))
  const options = { lab, format: 'json', json: true, ...(base !== undefined && { base }) } as const
  const { colour, columns, live, hideValues } = terminal
  const report = { colour, columns, live, hideValues, note: (text: string) => terminal.note(text) }
  const capture = async (name: string, print: (output: TerminalOutput) => Promise<ExitCode>) => {
    const chunks: string[] = []
    const exit = await print({ ...report, out: (text) => void chunks.push(text) })
    await writeFile(join(folder, `${name}.json`), chunks.join(''))
    return exit
  }
  try {
    const location = await locateLab(lab)
    const loaded = await renderLabFolder(location.folder, location.repoRoot, location.renderers)
    if ((await capture('problems', (output) => printCheck({ ...location, ...loaded }, options, output))) === 0) {
      const comparison = await compareLabForReview({ ...options, loaded }, report)
      await capture('changes', (output) => printDiff(comparison, options, output))
      await capture('rollout', (output) => printPlan(comparison, options, output))
    }
    return await readReviewFolder(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

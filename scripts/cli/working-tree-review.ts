/** Builds the review that a pull request with the working tree would get, for use outside a workflow. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runCheckCommand } from '../commands/check.ts'
import { runDiffCommand } from '../commands/diff.ts'
import { readPullRequestReviewJsonFiles } from '../lib/review/github/review-folder.ts'
import { runPlanCommand } from '../commands/plan.ts'
import type { TerminalOutput } from './terminal.ts'

type CommandRun = (terminal: TerminalOutput) => Promise<unknown>

/**
 * Runs check, diff and plan and collects their output. Errors in the lab definition become part of the review. All
 * other errors are thrown.
 */
export async function buildWorkingTreeReview(
  lab: string,
  base: string | undefined,
  terminal: TerminalOutput,
): ReturnType<typeof readPullRequestReviewJsonFiles> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-review-'))
  const capture = async (name: string, command: CommandRun) => {
    const chunks: string[] = []
    const { colour, columns, live } = terminal
    const note = (text: string) => terminal.note(text)
    const exit = await command({ colour, columns, live, note, out: (text) => void chunks.push(text) })
    await writeFile(join(folder, `${name}.json`), chunks.join(''))
    return exit
  }
  const options = { lab, format: 'json', json: true, ...(base === undefined ? {} : { base }) } as const
  try {
    if ((await capture('problems', async (capturing) => await runCheckCommand({ lab, json: true }, capturing))) === 0) {
      await capture('changes', async (capturing) => await runDiffCommand(options, capturing))
      await capture('rollout', async (capturing) => await runPlanCommand(options, capturing))
    }
    return await readPullRequestReviewJsonFiles(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

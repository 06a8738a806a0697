/** Builds the review that a pull request with the working tree would get, for use outside a workflow. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runCheckCommand } from '../commands/check.ts'
import { runDiffCommand } from '../commands/diff.ts'
import { readReviewFolder } from '../lib/review/github/review-folder.ts'
import { runPlanCommand } from '../commands/plan.ts'
import type { TerminalOutput } from './terminal.ts'
import type { CliCommandHandler } from './commands/add-command.ts'

/**
 * Runs check, diff and plan and collects their output. Errors in the lab definition become part of the review. All
 * other errors are thrown.
 */
export async function buildWorkingTreeReview(
  lab: string,
  base: string | undefined,
  terminal: TerminalOutput,
): ReturnType<typeof readReviewFolder> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-review-'))
  const options = { lab, format: 'json', json: true, ...(base !== undefined && { base }) } as const
  const capture = async (name: string, command: CliCommandHandler<typeof options>) => {
    const chunks: string[] = []
    const { colour, columns, live, hideValues } = terminal
    const note = (text: string) => terminal.note(text)
    const exit = await command(options, {
      colour,
      columns,
      live,
      hideValues,
      note,
      out: (text) => void chunks.push(text),
    })
    await writeFile(join(folder, `${name}.json`), chunks.join(''))
    return exit
  }
  try {
    if ((await capture('problems', runCheckCommand)) === 0) {
      await capture('changes', runDiffCommand)
      await capture('rollout', runPlanCommand)
    }
    return await readReviewFolder(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

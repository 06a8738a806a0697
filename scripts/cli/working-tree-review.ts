/** Builds the review that a pull request with the working tree would get, for use outside a workflow. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check } from '../check.ts'
import { diff } from '../diff.ts'
import { readReviewFolder } from '../lib/review/github/review-folder.ts'
import { plan } from '../plan.ts'
import type { Terminal } from './terminal.ts'

type CommandRun = (terminal: Terminal) => Promise<unknown>

/**
 * Runs check, diff and plan and collects their output. Their errors propagate, except for errors in the lab, which
 * become part of the review.
 */
export async function reviewWorkingTree(
  lab: string,
  base: string | undefined,
  terminal: Terminal,
): ReturnType<typeof readReviewFolder> {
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
    if ((await capture('problems', async (capturing) => await check({ lab, json: true }, capturing))) === 0) {
      await capture('changes', async (capturing) => await diff(options, capturing))
      await capture('rollout', async (capturing) => await plan(options, capturing))
    }
    return await readReviewFolder(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

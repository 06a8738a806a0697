/** The review that a pull request with the working tree would get, where no workflow has written one. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check } from '../check.ts'
import { diff } from '../diff.ts'
import { readReview } from '../lib/review/github/review-folder.ts'
import { plan } from '../plan.ts'
import type { Terminal } from './terminal.ts'

type Verb = (terminal: Terminal) => Promise<unknown>

/** What check, diff and plan say of it. Throws what they do, but for mistakes in the lab, which the review shows. */
export async function ownReview(
  lab: string,
  base: string | undefined,
  terminal: Terminal,
): ReturnType<typeof readReview> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-review-'))
  const into = async (name: string, verb: Verb) => {
    const pieces: string[] = []
    const { colour, columns, live } = terminal
    const note = (text: string) => terminal.note(text)
    const ended = await verb({ colour, columns, live, note, out: (text) => void pieces.push(text) })
    await writeFile(join(folder, `${name}.json`), pieces.join(''))
    return ended
  }
  const same = { lab, format: 'json', json: true, ...(base === undefined ? {} : { base }) } as const
  try {
    if ((await into('problems', async (quiet) => await check({ lab, json: true }, quiet))) === 0) {
      await into('changes', async (quiet) => await diff(same, quiet))
      await into('rollout', async (quiet) => await plan(same, quiet))
    }
    return await readReview(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

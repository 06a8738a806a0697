/** Temporary folders, of which nothing is left. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'

const made = () => mkdtempSync(join(tmpdir(), 'quorate-test-'))
const remove = (folder: string) => rmSync(folder, { recursive: true, force: true })

export async function inFolder<Result>(use: (folder: string) => Result | Promise<Result>): Promise<Result> {
  const folder = made()
  try {
    return await use(folder)
  } finally {
    remove(folder)
  }
}

/** A suite whose tests each have an empty folder. */
export function suiteWithFolder(title: string) {
  const test = suite<{ folder: string }>(title)
  test.before.each((context) => void (context.folder = made()))
  test.after.each(({ folder }) => remove(folder))
  return test
}

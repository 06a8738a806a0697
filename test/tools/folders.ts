/** Temporary folders that are removed after use. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'

const createFolder = () => mkdtempSync(join(tmpdir(), 'quorate-test-'))
const remove = (folder: string) => rmSync(folder, { recursive: true, force: true })

export async function withTempFolder<Result>(use: (folder: string) => Result | Promise<Result>): Promise<Result> {
  const folder = createFolder()
  try {
    return await use(folder)
  } finally {
    remove(folder)
  }
}

const removedOnExit: string[] = []

/** Creates a folder that is removed when the process exits. For a single block, use `withTempFolder`. */
export function createTempFolder(): string {
  const folder = createFolder()
  if (removedOnExit.length === 0) process.once('exit', () => removedOnExit.forEach(remove))
  removedOnExit.push(folder)
  return folder
}

/** Creates a suite in which each test gets an empty folder. */
export function suiteWithFolder(title: string) {
  const test = suite<{ folder: string }>(title)
  test.before.each((context) => void (context.folder = createFolder()))
  test.after.each(({ folder }) => remove(folder))
  return test
}

/** Writes a device's profiles to a folder. */
import { lstatSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { failed, FailureError } from '../../lib/failure.ts'

export interface FilledProfile {
  readonly node: string
  /** Null if the profile was not written to a file. */
  readonly file: string | null
  /** Null if it was, because it may contain a private key. */
  readonly text: string | null
}

/** Only the owner can read the files. Throws a FailureError (exit 2) before writing any file if one of them exists. */
export function writeProfileFiles(folder: string, profiles: readonly FilledProfile[]): readonly FilledProfile[] {
  const files = profiles.map(({ node, text }) => ({ node, text, file: join(folder, `${node}.conf`) }))
  try {
    const existing = files.find(({ file }) => lstatSync(file, { throwIfNoEntry: false }) !== undefined)
    if (existing !== undefined) {
      const what = `${existing.file} already exists`
      const next = "choose another folder; an old profile may have the only copy of the device's private key"
      throw failed('folder-not-empty', '--out', { what, now: 'no file was written', next, exit: 2 })
    }
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    for (const { file, text } of files) writeFileSync(file, text ?? '', { flag: 'wx', mode: 0o600 })
  } catch (error) {
    if (error instanceof FailureError) throw error
    const what = `the profiles cannot be written to ${folder} (${(error as NodeJS.ErrnoException).code})`
    const [now, next] = ['the folder may have some of them', 'choose a folder that you can write to']
    throw failed('file-unwritable', '--out', { what, now, next, exit: 2 })
  }
  return files.map(({ node, file }) => ({ node, file, text: null }))
}

/** Manages the folder of node backups. Each file name contains the node and the time of the backup. */
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { failed } from '../../failure.ts'

export interface NodeBackupFile {
  readonly node: string
  /** Milliseconds since the Unix epoch. */
  readonly at: number
  readonly name: string
}

const fileNamePattern = /^([A-Za-z0-9-]+)\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.tar\.gz\.age$/

/**
 * Returns the backups newest first, ignoring other files. Throws a FailureError if the folder cannot be created or
 * read.
 */
export async function listNodeBackups(folder: string): Promise<readonly NodeBackupFile[]> {
  const names = await withFolderError(folder, 2, async () => {
    await mkdir(folder, { recursive: true, mode: 0o700 })
    return await readdir(folder)
  })
  const files = names.flatMap((name) => {
    const [, node, year, month, day, hour, minute, second] = fileNamePattern.exec(name) ?? []
    const at = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
    return node === undefined || Number.isNaN(at) ? [] : [{ node, at, name }]
  })
  return files.toSorted((a, b) => b.at - a.at || (a.name < b.name ? -1 : 1))
}

/**
 * Writes a backup atomically, then deletes the node's oldest backups beyond `maxBackups`. Returns the file name. Throws
 * a FailureError if the file cannot be written.
 */
export async function saveNodeBackup(
  folder: string,
  node: string,
  at: number,
  bytes: Uint8Array,
  maxBackups: number,
): Promise<string> {
  const name = `${node}.${new Date(at).toISOString().replaceAll(/[-:]|\.\d+/g, '')}.tar.gz.age`
  const tempPath = join(folder, `.${name}.part`)
  await withFolderError(folder, 4, async () => {
    try {
      const file = await open(tempPath, 'w', 0o600)
      try {
        await file.writeFile(bytes)
        await file.sync()
      } finally {
        await file.close()
      }
      await rename(tempPath, join(folder, name))
    } finally {
      await rm(tempPath, { force: true })
    }
  })
  const nodeBackups = (await listNodeBackups(folder)).filter((backup) => backup.node === node)
  for (const old of nodeBackups.slice(maxBackups)) await rm(join(folder, old.name))
  return name
}

/** The nodes that have no backup, or whose newest one is older than `hours`. */
export function nodesDueForBackup(
  nodes: readonly string[],
  files: readonly NodeBackupFile[],
  now: number,
  hours: number,
): readonly string[] {
  // A backup dated in the future does not count, because a clock must have been wrong.
  const isFresh = ({ at }: NodeBackupFile) => at <= now && now - at < hours * 3_600_000
  return nodes.filter((node) => !files.some((file) => file.node === node && isFresh(file)))
}

async function withFolderError<T>(folder: string, exit: 2 | 4, action: () => Promise<T>): Promise<T> {
  try {
    return await action()
  } catch (error) {
    throw failed('file-unwritable', folder, {
      what: `node backups cannot be saved in ${folder}: ${error instanceof Error ? error.message : String(error)}`,
      now: 'existing backups are unchanged',
      next: 'free up disk space, or specify a writable folder with --to, then try again',
      exit,
      cause: error,
    })
  }
}

/** Downloads, stores and reads node backups, which have all that a rebuild needs. keep-host.sh lists the contents. */
import { mkdir, open, readdir, rename, rm, readFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { existsSync } from 'node:fs'
import { parseTarGzip } from 'nanotar'
import { formatHostScriptCall, decodeBase64Text } from '../../hosts/script-call.ts'
import { rootShellCommand, type RemoteHostConnection } from '../../ssh/remote.ts'
import { failed, usageError } from '../../failure.ts'
import { retryIfTooSlow } from '../../ssh/too-slow.ts'
import type { NodeArchive } from '../../procedures/restore/node-files.ts'
import { findAgeIdentities } from '../../secrets/identities.ts'
import { decryptNodeBackup } from '../../secrets/encrypt-backups.ts'
import script from './keep-host.sh'

const downloadTimeoutMs = 180_000

/**
 * Returns a .tar.gz. The archive contains secrets, so it must stay in memory until it is encrypted. Throws a
 * FailureError if the connection is lost or the node cannot create the archive.
 */
export async function downloadNodeBackup(name: string, remote: RemoteHostConnection): Promise<Uint8Array> {
  const shell = rootShellCommand(remote.endpoint)
  const request = `${script.text}\n${formatHostScriptCall('keep', [], [])}`
  const { stdout, exit } = await retryIfTooSlow(() => remote.exec(shell, request, downloadTimeoutMs))
  const lines = stdout.trimEnd().split('\n')
  const [kind, base64] = lines[0]?.split('\t') ?? []
  if (kind === 'archive' && lines.at(-1) === 'end') return Buffer.from(base64 ?? '', 'base64')
  const ending = exit === null ? 'killed by a signal' : `exit ${exit}`
  const reason = kind === 'refused' ? decodeBase64Text(base64) : `the response was incomplete (${ending})`
  throw failed('node-backup-failed', name, {
    what: `the backup of ${name} failed: ${reason}`,
    now: 'nothing was changed on the node, and its existing backups are unchanged',
    next: 'fix the reported problem, then run quorate keep again',
  })
}

export interface NodeBackupFile {
  readonly node: string
  /** Milliseconds since the Unix epoch. */
  readonly at: number
  readonly name: string
}

/** The node, and the time of the backup. */
const fileNamePattern = /^([A-Za-z0-9-]+)\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.tar\.gz\.age$/

/** Newest first, ignoring other files. Throws a FailureError if the folder cannot be created or read. */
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

/** Decrypts in memory, newest first. Throws a FailureError (exit 2) if no node has a backup, or one is unreadable. */
export async function readNewestNodeBackups(
  folder: string,
  nodes: readonly string[],
  recipients: readonly string[],
): Promise<readonly NodeArchive[]> {
  const all = existsSync(folder) ? await listNodeBackups(folder) : []
  const newest = all.filter((file) => nodes.includes(file.node) && file === all.find(({ node }) => node === file.node))
  if (newest.length === 0)
    throw usageError('node-backup-unreadable', '--from', {
      what: `${folder} has no backup of ${nodes.join(', ')}`,
      next: 'name the folder that "quorate keep --to" wrote to',
    })
  const { identities: found, searched, queryKeyCommand } = await findAgeIdentities()
  const identities = [...found]
  for (const recipient of recipients) identities.push(...((await queryKeyCommand?.(recipient)) ?? []))
  const archives = newest.map(async ({ node, name }) => {
    const archive = await decryptNodeBackup(await readFile(join(folder, name)), identities)
    if (archive === null) {
      const next = `provide an age key for which it was encrypted (searched: ${searched.join(', ')}); if it is damaged, move it out of the folder`
      throw usageError('node-backup-unreadable', '--from', { what: `${join(folder, name)} cannot be decrypted`, next })
    }
    const entries = await parseTarGzip(archive, { filter: ({ type }) => type === 'file' })
    const files = entries.map(({ name: path, data, attrs }) => ({
      path: posix.join('/', path).replace(/^\/pve\//, '/etc/pve/'),
      mode: attrs?.mode?.slice(-3) ?? '600',
      content: Buffer.from(data ?? []),
    }))
    return { node, name, files }
  })
  return await Promise.all(archives)
}

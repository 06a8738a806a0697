/** Decrypts and unpacks the newest backup of each node, in memory. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { parseTarGzip } from 'nanotar'
import type { NodeArchive } from '../../procedures/restore/node-files.ts'
import { findAgeIdentities } from '../../secrets/identities.ts'
import { usageError } from '../../failure.ts'
import { decryptNodeBackup } from '../../secrets/encrypt-backups.ts'
import { listNodeBackups } from './backup-folder.ts'

/** Newest first. Throws a FailureError (exit 2) if there is no backup of any of the nodes, or if one cannot be read. */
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
  return await Promise.all(
    newest.map(async ({ node, name }) => {
      const archive = await decryptNodeBackup(await readFile(join(folder, name)), identities)
      if (archive === null) {
        const next = `provide an age key for which it was encrypted (searched: ${searched.join(', ')}); if it is damaged, move it out of the folder`
        throw usageError('node-backup-unreadable', '--from', {
          what: `${join(folder, name)} cannot be decrypted`,
          next,
        })
      }
      const files = (await parseTarGzip(archive, { filter: ({ type }) => type === 'file' })).map(
        ({ name: path, data, attrs }) => ({
          path: posix.join('/', path).replace(/^\/pve\//, '/etc/pve/'),
          mode: attrs?.mode?.slice(-3) ?? '600',
          content: Buffer.from(data ?? []),
        }),
      )
      return { node, name, files }
    }),
  )
}

/** Copies and removes the folder that has the root directories of simulated hosts, which must be powered off. */
import { execFileSync, spawnSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { simStateFolder } from '../simulator/host-folder.ts'

/** The test double of chown records a file's owner here, under the file's inode number. */
const ownersFolder = join(simStateFolder, 'owners')

/** Replaces `to`. */
export function copySimulatedHosts(from: string, to: string): void {
  removeSimulatedHosts(to)
  execFileSync('cp', ['-a', from, to])
  for (const host of readdirSync(from).filter((name) => existsSync(join(from, name, ownersFolder))))
    copyRecordedOwners(join(from, host), join(to, host))
}

export function removeSimulatedHosts(folder: string): void {
  // Without quorum, /etc/pve is read-only for an ordinary user.
  spawnSync('chmod', ['-R', 'u+rwX', folder])
  // Retry, because a process started by a session may briefly outlive its connection.
  rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 })
}

function copyRecordedOwners(from: string, to: string): void {
  const recorded = new Set(readdirSync(join(from, ownersFolder)))
  const newInodes = listInodes(to)
  rmSync(join(to, ownersFolder), { recursive: true })
  mkdirSync(join(to, ownersFolder))
  for (const [path, inode] of listInodes(from)) {
    const newInode = newInodes.get(path)
    if (recorded.has(inode) && newInode !== undefined)
      copyFileSync(join(from, ownersFolder, inode), join(to, ownersFolder, newInode))
  }
}

/** Inode numbers by relative path. */
function listInodes(root: string): ReadonlyMap<string, string> {
  const output = execFileSync('find', [root, '-printf', String.raw`%i %P\n`], { encoding: 'utf8' })
  return new Map([...output.matchAll(/^(\d+) (.+)$/gm)].map(([, inode = '', path = '']) => [path, inode]))
}

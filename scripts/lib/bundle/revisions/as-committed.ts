/** Whether a lab says what a commit does, told by the contents of its files. */
import { createHash } from 'node:crypto'
import { isRead, type Source } from '../../definition/source.ts'
import type { Git } from './git.ts'

/**
 * Whether a commit holds the very texts that a lab was read from, and no more: then it renders the same. False also where nobody can tell so: where git
 * keeps a file in another form than it writes it, or where it is a link.
 */
export async function isAsCommitted(
  git: Git,
  commit: string,
  labPath: string,
  sources: readonly Source[],
): Promise<boolean> {
  const folder = labPath === '' ? '' : `${labPath}/`
  const blobs = await git.blobs(commit, labPath === '' ? ['.'] : [labPath])
  const held = [...blobs].filter(([path]) => isRead(path.slice(folder.length)))
  if (held.length !== sources.length) return false
  return sources.every(({ path, text, fault }) => {
    return fault === undefined && blobs.get(`${folder}${path}`) === blobOf(text, commit.length)
  })
}

/** What git calls a file with this text (gitformat-pack(5)). `length`: of its names, 40 with SHA-1 and 64 with SHA-256. */
function blobOf(text: string, length: number): string {
  const hash = createHash(length === 64 ? 'sha256' : 'sha1')
  return hash
    .update(`blob ${Buffer.byteLength(text)}\0`)
    .update(text)
    .digest('hex')
}

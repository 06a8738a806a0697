/** Finds the code that a pull request changes from GitHub's own data, because that code could hide itself from the review. */
import { hash } from 'node:crypto'
import { unique } from '../../../../renderers/shared/collections.ts'
import { selectSensitiveChanges, type FileVersions } from '../../bundle/revisions/code-changes.ts'
import { nullForFailure } from '../../failure.ts'
import { getNested, type GitHubClient } from './github-api.ts'
import type { ChangedPaths } from './pull-request.ts'

interface Source {
  /** The pull request's latest commit. */
  readonly head: string
  readonly repository: string
  readonly github: GitHubClient
}

/** Each template needs two requests. Any further ones count as code. */
const maxTemplates = 50

/** Adds the code and trust files among `changed` to those that the review has reported. */
export async function mergeCodePaths(
  reported: readonly string[],
  changed: ChangedPaths,
  source: Source,
): Promise<readonly string[]> {
  let count = 0
  const readVersions = async (path: string): Promise<FileVersions> => {
    count += 1
    const versions = count > maxTemplates ? null : await fetchVersions(path, changed, source).catch(nullForFailure)
    return versions ?? [null, null]
  }

  const listed = await selectSensitiveChanges(changed.paths, readVersions)
  const codePaths = unique([...reported, ...listed]).toSorted()
  return changed.isComplete ? codePaths : ['anything beyond the 3000 files that GitHub lists', ...codePaths]
}

/** The old version is that of the default branch, whose code is trusted. */
async function fetchVersions(path: string, { blobs }: ChangedPaths, source: Source): Promise<FileVersions> {
  const { head, repository, github } = source
  const address = `/repos/${repository}/contents/${path.split('/').map(encodeURIComponent).join('/')}`
  const trusted = await github.get(address, 404)
  const old = trusted === undefined ? '' : (decodeFile(trusted)?.toString() ?? null)
  if (!blobs.has(path)) return [old, '']

  // For a symbolic link, GitHub returns the target, which is not the listed blob.
  const next = decodeFile(await github.get(`${address}?ref=${head}`))
  return [old, next !== null && hashBlob(next) === blobs.get(path) ? next.toString() : null]
}

/** Null for anything but a file of up to 1 MB. */
function decodeFile(reply: unknown): Buffer | null {
  const content = getNested(reply, 'content')
  const isFile = getNested(reply, 'type') === 'file' && getNested(reply, 'encoding') === 'base64'
  return isFile && typeof content === 'string' ? Buffer.from(content, 'base64') : null
}

function hashBlob(content: Buffer): string {
  return hash('sha1', Buffer.concat([Buffer.from(`blob ${content.length}\0`), content]))
}

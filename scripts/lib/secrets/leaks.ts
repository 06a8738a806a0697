/** Searches the output of a run for leaked secrets. */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { failed, type FailureError } from '../failure.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { createSecretMasker, type SecretValueToMask } from './mask.ts'

/** A stream or file that a run wrote. */
export interface ScannedOutput {
  /** "standard output", or a file's path. */
  readonly name: string
  readonly text: string
}

/** Reads the given files, and recursively all files in the given folders. Paths that do not exist are skipped. */
export async function readFilesToScanForSecrets(paths: readonly string[]): Promise<readonly ScannedOutput[]> {
  const files = (await Promise.all(paths.map(listFiles))).flat()
  return await Promise.all(files.map(async (name) => ({ name, text: await readFile(name, 'utf8') })))
}

async function listFiles(path: string): Promise<readonly string[]> {
  const stats = await stat(path).catch(() => null)
  if (stats?.isFile() === true) return [path]
  if (stats?.isDirectory() !== true) return []
  const entries = await readdir(path, { recursive: true, withFileTypes: true })
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
}

const maxListedLocations = 10

/**
 * Returns a FailureError (exit 4) that names each leaked secret with its file and line, but never its value. Returns
 * null if nothing leaked.
 */
export function findSecretLeak(
  outputs: readonly ScannedOutput[],
  secrets: readonly SecretValueToMask[],
): FailureError | null {
  const matcher = createSecretMasker(secrets)
  const leaks = outputs.flatMap(({ name, text }) =>
    matcher.find(text).map(({ id, at }) => ({ id, place: `${name}:${lineNumber(text, at)} ("${id}")` })),
  )
  const ids = unique(leaks.map(({ id }) => id))
  const locations = unique(leaks.map(({ place }) => place))
  const [first, ...others] = ids
  if (first === undefined) return null
  const more = locations.length > maxListedLocations ? `, and ${locations.length - maxListedLocations} more` : ''
  const isSingle = others.length === 0
  return failed('secret-leaked', `${locations.slice(0, maxListedLocations).join(', ')}${more}`, {
    what: `${isSingle ? `the secret "${first}" appears` : `${ids.length} secrets appear`} in the output of this run`,
    now: 'the hosts are in the state shown above; anyone with access to this output can read the secret',
    next: `delete this output, set ${isSingle ? `a new value (quorate secrets set ${first})` : 'new values'}, deploy, and report this as a bug in quorate`,
  })
}

function lineNumber(text: string, at: number): number {
  return text.slice(0, at).split('\n').length
}

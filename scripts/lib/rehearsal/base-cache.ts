/**
 * Caches the deployed base revision for later rehearsals: the disks of the rehearsal hosts and the keys generated for
 * them. All keys and secrets in the cache are throwaway values. Only root may read it.
 */
import { createHash, randomBytes } from 'node:crypto'
import { chmod, mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { compareStrings, sumBy } from '../../../renderers/shared/collections.ts'
import { canonicalJson, sha256 } from '../bundle/canonical.ts'
import { failed, type FailureError } from '../failure.ts'
import type { SshKeyPair } from '../simulator/ssh-server.ts'
import type { FailingItems } from './failing-items.ts'
import type { RehearsalRequest } from './request.ts'

export interface CachedBase {
  readonly folder: string
  readonly metadata: CachedBaseKeys
}

/** The SSH keys and secrets that belong to the cached disks. */
export interface CachedBaseKeys {
  readonly client: SshKeyPair
  readonly knownHosts: string
  /** Generated secret values, keyed by "kind id". */
  readonly generatedSecrets: Readonly<Record<string, string>>
  /** The number of deployments so far. */
  readonly runs: number
  /** The disks lack these items. Absent if there are none. */
  readonly failingItems?: FailingItems
}

/** The maximum number of cached base revisions. The least recently used one is evicted first. */
const maxCachedBases = 4
/** The limit for all disks of one base together. */
const maxBaseMib = 512

/**
 * Returns the cache path for this request's base, whether or not it exists. Returns null if the base cannot be cached.
 */
export async function baseCachePath(request: RehearsalRequest): Promise<string | null> {
  const { baseCacheFolder, before, after, topology, images } = request
  // Do not cache a lab that creates guests, because a rehearsal node forgets which of them were running when it is
  // powered off.
  if (baseCacheFolder === undefined || Object.keys(before.guests ?? {}).length > 0) return null
  // Do not cache with a node image, because the image can change without any change to its package list.
  if (request.realNodes !== undefined) return null
  const systems = new Map(Object.values(images).map(({ folder }) => [folder, '']))
  for (const folder of systems.keys())
    systems.set(folder, sha256(await readFile(join(folder, 'var/lib/dpkg/status'), 'utf8')))
  const hosts = Object.values({ ...before.hosts, ...after.hosts })
  const cacheKey = {
    quorate: await hashCurrentBuild(),
    before,
    // Test clients and monitoring targets do not affect the disks, so they are not part of the key.
    topology: [topology.nodes, topology.guests],
    machines: hosts.map(({ host, kind, platform, way }) => ({ host, kind, platform, way })),
    systems: Object.entries(images).map(([host, { folder, packages }]) => [host, systems.get(folder), packages]),
  }
  return join(baseCacheFolder, sha256(canonicalJson(cacheKey)).slice(0, 32))
}

/** Returns null if the base is not cached. */
export async function loadCachedBase(path: string | null): Promise<CachedBase | null> {
  if (path === null) return null
  const found = await stat(path).catch(() => null)
  if (found === null) return null
  try {
    if (found.uid !== 0 || (found.mode & 0o077) !== 0) throw new Error('users other than root can read or write it')
    const metadata = JSON.parse(await readFile(join(path, 'belongings.json'), 'utf8')) as CachedBaseKeys
    await utimes(path, new Date(), new Date())
    return { folder: path, metadata }
  } catch (error) {
    throw await discardCachedBase(path, error)
  }
}

/** Removes a cached base and returns a failure that tells the user to run the rehearsal again. */
export async function discardCachedBase(path: string, cause: unknown): Promise<FailureError> {
  await rm(path, { recursive: true, force: true })
  const what = `the cached base cannot be used: ${cause instanceof Error ? cause.message : String(cause)}`
  const next = 'run the rehearsal again, which redeploys the base revision'
  return failed('kept-base-unusable', 'cached base', { what, now: 'the cached base was removed', next, cause })
}

/**
 * Saves a base atomically, unless it is larger than `maxBaseMib`. `copyDisks` writes one file per disk into the given
 * folder.
 */
export async function saveCachedBase(
  path: string,
  copyDisks: (folder: string) => Promise<CachedBaseKeys>,
): Promise<void> {
  const bases = dirname(path)
  const partial = join(bases, `.half-${randomBytes(8).toString('hex')}`)
  await mkdir(bases, { recursive: true, mode: 0o700 })
  await chmod(bases, 0o700)
  await evictOldBases(bases, maxCachedBases - 1)
  try {
    await mkdir(partial, { mode: 0o700 })
    const metadata = await copyDisks(partial)
    await writeFile(join(partial, 'belongings.json'), JSON.stringify(metadata), { mode: 0o600 })
    if ((await folderBytes(partial)) > maxBaseMib * 1024 * 1024) return
    await rm(path, { recursive: true, force: true })
    await rename(partial, path)
  } finally {
    await rm(partial, { recursive: true, force: true })
  }
}

/** Keeps the `max` most recently used bases, and removes incomplete ones that are more than an hour old. */
async function evictOldBases(bases: string, max: number): Promise<void> {
  const hourAgo = Date.now() - 3600_000
  const all = await Promise.all(
    (await readdir(bases)).map(async (name) => ({ name, used: (await stat(join(bases, name))).mtimeMs })),
  )
  const complete = all.filter(({ name }) => !name.startsWith('.')).toSorted((a, b) => b.used - a.used)
  const abandoned = all.filter(({ name, used }) => name.startsWith('.') && used < hourAgo)
  for (const { name } of [...complete.slice(max), ...abandoned])
    await rm(join(bases, name), { recursive: true, force: true })
}

async function folderBytes(folder: string): Promise<number> {
  const sizes = (await readdir(folder)).map(async (name) => (await stat(join(folder, name))).size)
  return sumBy(await Promise.all(sizes), (size) => size)
}

/** Hashes the running code, because one version can have many builds. */
async function hashCurrentBuild(): Promise<string> {
  const folder = dirname(fileURLToPath(import.meta.url))
  const files = (await readdir(folder)).filter((name) => /\.[jt]s$/.test(name)).toSorted(compareStrings)
  const hash = createHash('sha256')
  for (const name of files) hash.update(name).update(await readFile(join(folder, name)))
  return hash.digest('hex')
}

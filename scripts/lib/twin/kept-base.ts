/**
 * The base as it was deployed on copies, kept for the next rehearsal from the same: the machines' disks, and what was made up for them. Every key and
 * value in it is a stand-in. Only root may read it.
 */
import { createHash, randomBytes } from 'node:crypto'
import { chmod, mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { byCodeUnits, canonicalJson, sha256 } from '../bundle/canonical.ts'
import { FailureError } from '../failure.ts'
import type { KeyPair } from './embedded/server.ts'
import type { RehearsalRequest } from './request.ts'

export interface KeptBase {
  readonly folder: string
  readonly belongings: Belongings
}

/** What machines with these disks are reached by, and hold. */
export interface Belongings {
  readonly client: KeyPair
  readonly knownHosts: string
  /** Values that were made up for secrets, by "kind id". */
  readonly made: Readonly<Record<string, string>>
  /** Deployments until then. */
  readonly runs: number
}

/** The one that was used longest ago goes first. */
const mostKept = 4
/** Of all disks of one base. MiB. */
const mostMib = 512

/** Where this base is kept, whether it is there or not. Null where it never is. */
export async function placeOf(request: RehearsalRequest): Promise<string | null> {
  const { bases, before, after, wiring, images } = request
  // Which of the guests that it made run, a node of a twin forgets when it is switched off.
  if (bases === undefined || Object.keys(before.guests ?? {}).length > 0) return null
  // A node image can change without a trace in its list of packages.
  if (request.realNodes !== undefined) return null
  const systems = new Map(Object.values(images).map(({ folder }) => [folder, '']))
  for (const folder of systems.keys())
    systems.set(folder, sha256(await readFile(join(folder, 'var/lib/dpkg/status'), 'utf8')))
  const hosts = Object.values({ ...before.hosts, ...after.hosts })
  const decides = {
    quorate: await ownBuild(),
    before,
    // Where users stand, and who is asked for what, is on no disk.
    wiring: [wiring.nodes, wiring.guests],
    machines: hosts.map(({ host, kind, platform, way }) => ({ host, kind, platform, way })),
    systems: Object.entries(images).map(([host, { folder, packages }]) => [host, systems.get(folder), packages]),
  }
  return join(bases, sha256(canonicalJson(decides)).slice(0, 32))
}

/** Null where there is none. */
export async function findBase(place: string | null): Promise<KeptBase | null> {
  if (place === null) return null
  const found = await stat(place).catch(() => null)
  if (found === null) return null
  try {
    if (found.uid !== 0 || (found.mode & 0o077) !== 0) throw new Error('others than root may write or read it')
    const belongings = JSON.parse(await readFile(join(place, 'belongings.json'), 'utf8')) as Belongings
    await utimes(place, new Date(), new Date())
    return { folder: place, belongings }
  } catch (error) {
    throw await unusable(place, error)
  }
}

/** Removes it. The failure says so: a rehearsal has to begin anew. */
export async function unusable(place: string, cause: unknown): Promise<FailureError> {
  await rm(place, { recursive: true, force: true })
  const why = cause instanceof Error ? cause.message : String(cause)
  const next = 'run it again: the base is deployed anew then'
  return new FailureError(
    {
      code: 'kept-base-unusable',
      what: `the kept base cannot be used: ${why}`,
      where: 'kept base',
      now: 'it was removed',
      next,
    },
    4,
    { cause },
  )
}

/** `copy`: writes the machines' disks into a folder, a file each. Whole or not at all; one that is very large is not kept. */
export async function keepBase(place: string, copy: (folder: string) => Promise<Belongings>): Promise<void> {
  const bases = dirname(place)
  const half = join(bases, `.half-${randomBytes(8).toString('hex')}`)
  await mkdir(bases, { recursive: true, mode: 0o700 })
  await chmod(bases, 0o700)
  await removeOld(bases, mostKept - 1)
  try {
    await mkdir(half, { mode: 0o700 })
    const belongings = await copy(half)
    await writeFile(join(half, 'belongings.json'), JSON.stringify(belongings), { mode: 0o600 })
    if ((await bytesIn(half)) > mostMib * 1024 * 1024) return
    await rm(place, { recursive: true, force: true })
    await rename(half, place)
  } finally {
    await rm(half, { recursive: true, force: true })
  }
}

/** Keeps as many as `most`, and of what was not finished nothing that is older than a rehearsal. */
async function removeOld(bases: string, most: number): Promise<void> {
  const hourAgo = Date.now() - 3600_000
  const all = await Promise.all(
    (await readdir(bases)).map(async (name) => ({ name, used: (await stat(join(bases, name))).mtimeMs })),
  )
  const whole = all.filter(({ name }) => !name.startsWith('.')).toSorted((a, b) => b.used - a.used)
  const abandoned = all.filter(({ name, used }) => name.startsWith('.') && used < hourAgo)
  for (const { name } of [...whole.slice(most), ...abandoned])
    await rm(join(bases, name), { recursive: true, force: true })
}

async function bytesIn(folder: string): Promise<number> {
  const sizes = (await readdir(folder)).map(async (name) => (await stat(join(folder, name))).size)
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0)
}

/** The program that runs: a version may have many builds. */
async function ownBuild(): Promise<string> {
  const folder = dirname(fileURLToPath(import.meta.url))
  const files = (await readdir(folder)).filter((name) => /\.[jt]s$/.test(name)).toSorted(byCodeUnits)
  const hash = createHash('sha256')
  for (const name of files) hash.update(name).update(await readFile(join(folder, name)))
  return hash.digest('hex')
}

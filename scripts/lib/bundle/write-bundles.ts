/**
 * Writes bundles to disk for inspection or archiving, as DIR/<host>/<path on the host> and DIR/<host>/manifest.json.
 * Secrets appear as placeholders.
 */
import { mkdir, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { failed, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import { isSafeVerbatimPath } from './file-rules.ts'
import { sortKeysDeep } from './canonical.ts'
import type { HostConfigBundle, LabRendering } from './rendering.ts'
import { decodeBinaryFile, formatWithPlaceholders } from './text.ts'

/** Marks a folder as written by quorate, and lists the sub-folders that may be replaced. */
const markerFile = '.quorate-bundles.json'

/**
 * Writes the bundles into the folder, creating it if needed. Returns the number of files, excluding manifests. Throws a
 * FailureError and changes nothing if the folder contains anything that an earlier call did not write.
 */
export async function writeHostBundlesToFolder(rendering: LabRendering, out: string): Promise<number> {
  const bundles = Object.values(rendering.hosts)
  for (const bundle of bundles) refuseUnsafePaths(bundle)
  await mkdir(out, { recursive: true })
  const folder = await realpath(out)
  const old = await previouslyWrittenHosts(folder)
  for (const host of old) await rm(join(folder, host), { recursive: true, force: true })
  const hosts = bundles.map(({ host }) => host)
  await rm(join(folder, markerFile), { force: true })
  await writeFile(join(folder, markerFile), `${JSON.stringify({ format: 1, hosts })}\n`, { flag: 'wx' })
  const counts = await Promise.all(bundles.map((bundle) => writeBundle(rendering, bundle, folder)))
  return sumBy(counts, (count) => count)
}

async function writeBundle(rendering: LabRendering, bundle: HostConfigBundle, folder: string): Promise<number> {
  const root = join(folder, bundle.host)
  // Not recursive, so that it fails if the path already exists, for example as a symlink.
  await mkdir(root)
  const files = bundle.parts.flatMap((part) => part.files)
  for (const file of files) {
    const text = rendering.contents[file.content]
    if (text === undefined) throw new Error(`the rendering lacks the content of ${bundle.host}:${file.path}`)
    const target = join(root, file.path)
    await mkdir(dirname(target), { recursive: true })
    await writeFile(target, decodeBinaryFile(text) ?? formatWithPlaceholders(text), { flag: 'wx' })
  }
  await writeFile(join(root, 'manifest.json'), `${JSON.stringify(sortKeysDeep(bundle), null, 2)}\n`, { flag: 'wx' })
  return files.length
}

/** Lists the sub-folders that an earlier call wrote. Throws if the folder contains anything else. */
async function previouslyWrittenHosts(folder: string): Promise<readonly string[]> {
  const entries = await readdir(folder)
  if (entries.length === 0) return []
  const hosts = entries.includes(markerFile) ? parseMarkerFile(await readFile(join(folder, markerFile), 'utf8')) : []
  const foreignEntry = entries.find((entry) => entry !== markerFile && !hosts.includes(entry))
  if (foreignEntry === undefined) return hosts
  throw writeError('folder-not-empty', `${folder} contains "${foreignEntry}", which quorate did not write`, folder)
}

function parseMarkerFile(text: string): readonly string[] {
  const { hosts } = JSON.parse(text) as { hosts?: unknown }
  return Array.isArray(hosts) ? hosts.filter((host) => typeof host === 'string').filter(isHostName) : []
}

function refuseUnsafePaths(bundle: HostConfigBundle): void {
  if (!isHostName(bundle.host))
    throw writeError('unsafe-path', `${JSON.stringify(bundle.host)} is not a valid host name`, 'the rendered files')
  const paths = bundle.parts.flatMap((part) => part.files.map((file) => file.path))
  const illegal = paths.find((path) => !isSafeVerbatimPath(path) || path === '/manifest.json')
  if (illegal !== undefined)
    throw writeError('unsafe-path', `${JSON.stringify(illegal)} cannot be written`, bundle.host)
}

function isHostName(name: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9.-]*$/.test(name)
}

function writeError(code: FailureCode, what: string, where: string): FailureError {
  const next = 'specify a new or empty folder with --out DIR'
  return failed(code, where, { what, now: 'nothing was written', next, exit: 2 })
}

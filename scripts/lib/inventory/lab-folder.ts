/** The folder of an imported lab: its place, the settings that it takes over from `init`, and how it is written. */
import { existsSync, readdirSync } from 'node:fs'
import { join, relative, sep, basename, dirname } from 'node:path'
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import type { PerHost } from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { readLabSourceFiles, type LabSourceFile } from '../definition/read-sources.ts'
import { labFile } from '../../../renderers/shared/model/lab.ts'
import { asMap } from '../../../renderers/shared/collections.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { patchYaml } from '../definition/yaml/patch-yaml.ts'
import { isSafeFilePath } from '../bundle/file-rules.ts'
import { failed, type FailureError } from '../failure.ts'

/** Where the lab will be written. */
export interface LabFolderPaths {
  /** The lab's folder relative to the repository root, with forward slashes. */
  readonly labPath: string
  /** The path of lab.schema.json relative to the lab's folder. */
  readonly schema: string
  /** The text of the lab.yaml that `init` has written for these hosts. */
  readonly earlierSettings?: string | undefined
}

/**
 * Locates a lab and its schema, given absolute paths. Uses the repository's own lab.schema.json if there is one, and
 * otherwise that of the installed package.
 */
export function resolveLabFolderPaths(labFolder: string, repoRoot: string): LabFolderPaths {
  const localSchema = join(repoRoot, 'lab.schema.json')
  const schema = existsSync(localSchema) ? localSchema : join(repoRoot, 'node_modules/quorate/lab.schema.json')
  const relativePosix = (from: string, to: string) => relative(from, to).split(sep).join('/')
  return { labPath: relativePosix(repoRoot, labFolder), schema: relativePosix(labFolder, schema) }
}

/** Returns the lab.yaml in `folder`, if that lab has one of the hosts as a node. */
export function readEarlierSettings(folder: string, routes: PerHost<SshRoute>): string | undefined {
  const nodesFolder = join(folder, 'nodes')
  // A node's file has the capitals of its host name, which the command line may lack.
  const files = existsSync(nodesFolder) ? readdirSync(nodesFolder).map((file) => file.toLowerCase()) : []
  if (!Object.keys(routes).some((name) => files.includes(`${name.toLowerCase()}.yaml`))) return undefined
  return readLabSourceFiles(folder).find(({ path }) => path === labFile)?.text
}

/** Keeps the earlier name, domain and settings. The hosts decide the platform, the release and how they are reached. */
export function keepEarlierSettings(sources: readonly LabSourceFile[], earlier?: string): readonly LabSourceFile[] {
  if (earlier === undefined) return sources
  return sources.map((source) => {
    if (source.path !== labFile) return source
    const old = asMap(parseYaml(earlier).value)
    const found = asMap(parseYaml(source.text).value)
    const { name: _, domain: _domain, ...fromHosts } = found
    return { ...source, text: patchYaml(earlier, { ...found, ...old, ...fromHosts }) ?? source.text }
  })
}

/** The only file that may already exist, because host keys are pinned before any host is contacted. */
const knownHostsName = 'known_hosts'

/** Throws a FailureError (exit 2) if the folder contains anything except the pinned host keys. */
export async function requireEmptyLabFolder(folder: string): Promise<void> {
  const entries = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw folderInUseError(folder, error.code === 'ENOTDIR' ? 'it is a file' : `it cannot be read (${error.code})`)
  })
  const other = entries.find((name) => name !== knownHostsName)
  if (other !== undefined) throw folderInUseError(folder, `it contains "${other}"`)
}

/** Writes a temporary folder and renames it into place. Never overwrites anything, and keeps the pinned host keys. */
export async function writeNewLabFolder(folder: string, sources: readonly LabSourceFile[]): Promise<void> {
  await requireEmptyLabFolder(folder)
  await mkdir(dirname(folder), { recursive: true })
  const tempFolder = await mkdtemp(join(dirname(folder), `.${basename(folder)}-`))
  try {
    const pinned = await readFile(join(folder, knownHostsName), 'utf8').catch(() => null)
    const illegal = sources.find(({ path }) => !isSafeFilePath(`/${path}`))
    if (illegal !== undefined) throw new Error(`${JSON.stringify(illegal.path)} is not a path inside the lab folder`)
    const files = sources.filter(({ path }) => pinned === null || path !== knownHostsName)
    if (pinned !== null) files.push({ path: knownHostsName, text: pinned })
    for (const { path, text } of files) {
      await mkdir(dirname(join(tempFolder, path)), { recursive: true })
      await writeFile(join(tempFolder, path), text, { flag: 'wx' })
    }
    await chmod(tempFolder, 0o755)
    // rename() can only replace an empty folder. The pinned keys are already in the new one.
    if (pinned !== null) await rm(join(folder, knownHostsName))
    await rename(tempFolder, folder).catch(async (error: unknown) => {
      if (pinned !== null) await writeFile(join(folder, knownHostsName), pinned)
      throw error
    })
  } catch (error) {
    await rm(tempFolder, { recursive: true, force: true })
    throw error
  }
}

function folderInUseError(folder: string, reason: string): FailureError {
  const what = `the lab cannot be written to ${folder}, because ${reason}`
  const next = 'specify a new or empty folder with --out DIR'
  return failed('file-unwritable', folder, { what, now: 'nothing was written', next, exit: 2 })
}

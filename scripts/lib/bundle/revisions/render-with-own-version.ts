/**
 * Renders a worktree with the version of quorate it was written for, in a separate process with no secrets in its
 * environment.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readFile, rename, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, isAbsolute, join, normalize } from 'node:path'
import { promisify } from 'node:util'
import { failed, FailureError } from '../../failure.ts'
import { sha256 } from '../canonical.ts'
import type { LabRendering } from '../rendering.ts'
import { isRecord } from '../../../../renderers/shared/collections.ts'

export interface WorktreeRenderRequest {
  /** The repository whose packages are installed. */
  readonly repoRoot: string
  /**
   * The worktree's counterpart of repoRoot. It is below repoRoot/node_modules, so that Node finds the packages in a
   * parent folder.
   */
  readonly root: string
  /** The lab's folder in the worktree. */
  readonly lab: string
  readonly commit: string
}

const run = promisify(execFile)
const renderTimeoutMs = 120_000
const installTimeoutMs = 600_000
const maxOutputBytes = 256 * 1024 * 1024
const homePrefix = 'quorate-base-'
const useOtherBase = 'specify another base with --base REV'

/**
 * Returns null if the worktree is not quorate itself and does not depend on it. Throws a FailureError (exit 1) if
 * rendering fails.
 */
export async function renderWithOwnVersion(request: WorktreeRenderRequest): Promise<LabRendering | null> {
  const tool = await findLauncher(request.root)
  if (tool === null) return null
  await provideNodeModules(request)
  const script = [request.root, request.repoRoot].map((folder) => join(folder, tool)).find(existsSync)
  if (script === undefined) throw renderError(request, `${tool} does not exist`, 'run npm ci, then try again')
  const home = await mkdtemp(join(tmpdir(), homePrefix))
  try {
    const env = { PATH: process.env['PATH'], HOME: home, NO_COLOR: '1' }
    const args = [script, 'render', '--json', '--lab', request.lab]
    const options = { cwd: request.root, env, timeout: renderTimeoutMs, maxBuffer: maxOutputBytes }
    const { stdout } = await run(process.execPath, args, options).catch((error: unknown) => {
      throw renderError(request, `its version of quorate failed: ${errorOutputTail(error)}`, useOtherBase, error)
    })
    return parseRendering(request, stdout)
  } finally {
    await rm(home, { recursive: true, force: true })
  }
}

/** Whether `renderWithOwnVersion` has started this process. Released versions can be recognised only by this folder. */
export function isRenderingForOtherVersion({ HOME = '' }: NodeJS.ProcessEnv): boolean {
  return basename(HOME).startsWith(homePrefix)
}

/** Whether rendering a revision failed because its lab has errors, with any version of quorate. */
export function isInvalidLabError(error: unknown): boolean {
  if (!(error instanceof FailureError)) return false
  if (error.failure.code === 'lab-invalid') return true
  // `render` prints no failure code, and its exit code is also that of a crash.
  const { stderr } = (error.cause ?? {}) as { readonly stderr?: unknown }
  return typeof stderr === 'string' && /^error: the lab has \d+ errors?$/m.test(stderr)
}

/** Returns the launcher's path, relative to the worktree or to the surrounding repository. */
async function findLauncher(root: string): Promise<string | null> {
  const file = join(root, 'package.json')
  if (!existsSync(file)) return null
  const { name, dependencies, devDependencies } = JSON.parse(await readFile(file, 'utf8')) as Record<string, unknown>
  const launcher = join('scripts', 'launcher.js')
  if (name === 'quorate') return existsSync(join(root, launcher)) ? launcher : null
  const all = { ...(dependencies as object | undefined), ...(devDependencies as object | undefined) }
  return Object.hasOwn(all, 'quorate') ? join('node_modules', 'quorate', launcher) : null
}

/**
 * Gives the worktree its own node_modules if its lock file differs from the repository's. The packages are installed
 * once per lock file and linked into the worktree.
 */
async function provideNodeModules({ repoRoot, root, commit }: WorktreeRenderRequest): Promise<void> {
  const [worktreeLock, currentLock] = await Promise.all([root, repoRoot].map(readLockFile))
  if (worktreeLock === null || worktreeLock === undefined || worktreeLock === currentLock) return
  const installed = join(repoRoot, 'node_modules', '.cache', 'quorate', 'modules', sha256(worktreeLock))
  if (!existsSync(installed)) await installPackages(root, installed, commit)
  await symlink(join(installed, 'node_modules'), join(root, 'node_modules'))
}

/** Installs atomically, by renaming a temporary folder when npm has finished. */
async function installPackages(root: string, target: string, commit: string): Promise<void> {
  await mkdir(join(target, '..'), { recursive: true })
  const tempFolder = await mkdtemp(`${target}-`)
  try {
    for (const name of ['package.json', 'package-lock.json', '.npmrc', ...(await localTarballs(root))]) {
      if (existsSync(join(root, name))) await cp(join(root, name), join(tempFolder, name))
    }
    // No package scripts run. HOME is passed so that the user's npm settings select the registry.
    const env = { PATH: process.env['PATH'], HOME: process.env['HOME'] }
    const args = ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']
    const options = { cwd: tempFolder, env, timeout: installTimeoutMs, maxBuffer: maxOutputBytes }
    await run('npm', args, options).catch((error: unknown) => {
      const next = `check that npm ci works with that revision's package-lock.json, or ${useOtherBase}`
      throw renderError({ commit }, `its packages cannot be installed: ${errorOutputTail(error)}`, next, error)
    })
    await rename(tempFolder, target).catch((error: unknown) => {
      // Another process may have finished the same installation first.
      if (!existsSync(target)) throw error
    })
  } finally {
    await rm(tempFolder, { recursive: true, force: true })
  }
}

/** Lists the tarballs in the worktree that the lock file installs from, relative to the worktree. */
async function localTarballs(root: string): Promise<readonly string[]> {
  const lock = JSON.parse((await readLockFile(root)) ?? '{}') as { packages?: Record<string, { resolved?: string }> }
  return Object.values(lock.packages ?? {})
    .flatMap(({ resolved = '' }) => /^file:(.+\.t(?:ar\.)?gz)$/.exec(resolved)?.[1] ?? [])
    .map((file) => normalize(file))
    .filter((file) => !isAbsolute(file) && !file.startsWith('..'))
}

async function readLockFile(folder: string): Promise<string | null> {
  const file = join(folder, 'package-lock.json')
  return existsSync(file) ? await readFile(file, 'utf8') : null
}

function parseRendering(request: WorktreeRenderRequest, text: string): LabRendering {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (error) {
    throw renderError(request, 'its version of quorate did not print valid JSON', useOtherBase, error)
  }
  if (isRendering(value)) return value
  const { format } = (value ?? {}) as { format?: unknown }
  const reason = `its version of quorate uses output format ${JSON.stringify(format)} instead of 1`
  throw renderError(request, reason, useOtherBase)
}

function isRendering(value: unknown): value is LabRendering {
  if (!isRecord(value)) return false
  const { format, lab, hosts, contents, secrets }: Partial<Record<keyof LabRendering, unknown>> = value
  return format === 1 && typeof lab === 'string' && [hosts, contents, secrets].every(isRecord)
}

function errorOutputTail(error: unknown): string {
  const { stderr, message } = error as { stderr?: unknown; message: string }
  const output = typeof stderr === 'string' && stderr.trim() !== '' ? stderr.trim() : message
  return output.slice(-2000).replaceAll(/[^\P{Cc}\n]/gu, '')
}

function renderError({ commit }: { commit: string }, reason: string, next: string, cause?: unknown): FailureError {
  const where = `revision ${commit.slice(0, 7)}`
  const what = `${where} cannot be rendered: ${reason}`
  return failed('revision-unrenderable', where, { what, now: 'nothing was compared', next, exit: 1, cause })
}

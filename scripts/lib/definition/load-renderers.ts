/** Loads the renderer registry of the lab's repository, or quorate's built-in one. */
import { createHash, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, realpathSync, renameSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, join, relative, resolve, sep } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { BuildOptions, Plugin } from 'esbuild'
import type { Renderer } from '../../../renderers/renderer.ts'
import { failed, type FailureError } from '../failure.ts'
import { quoratePackageRoot } from '../roots.ts'

/**
 * Loads <repoRoot>/renderers/index.ts, or the built-in registry if that file does not exist. A custom registry is
 * bundled with the user's esbuild into <repoRoot>/node_modules/.cache/quorate/, and its imports of "quorate/renderer"
 * and "quorate/renderers" resolve to the running quorate. This executes the registry's code, so only call it for a
 * trusted revision or in an environment without secrets.
 */
export async function loadServiceRenderers(repoRoot: string): Promise<readonly Renderer[]> {
  const registry = join(repoRoot, 'renderers', 'index.ts')
  if (!existsSync(registry) || realpathSync(repoRoot) === realpathSync(quoratePackageRoot)) {
    return await loadBuiltInRenderers()
  }
  const built = writeToCache(repoRoot, await bundleRegistry(repoRoot, registry))
  const loaded: unknown = await import(pathToFileURL(built).href).catch(rethrowFor(registry))
  const { renderers } = loaded as { renderers?: readonly Renderer[] }
  if (Array.isArray(renderers)) return renderers
  throw registryError(registry, 'it does not export an array named "renderers"')
}

export async function loadBuiltInRenderers(): Promise<readonly Renderer[]> {
  return (await import('../../../renderers/index.ts')).renderers
}

async function bundleRegistry(repoRoot: string, registry: string): Promise<Uint8Array> {
  const bundle = await loadEsbuild(registry)
  const options = {
    entryPoints: [registry],
    absWorkingDir: repoRoot,
    write: false,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    packages: 'external',
    logLevel: 'silent',
    plugins: [runningQuoratePlugin, textFilesPlugin(repoRoot)],
  } satisfies BuildOptions
  const { outputFiles } = await bundle(options).catch(rethrowFor(registry))
  return outputFiles[0]?.contents ?? new Uint8Array()
}

async function loadEsbuild(registry: string) {
  try {
    return (await import('esbuild')).build
  } catch (error) {
    throw failed('renderers-unusable', registry, {
      what: 'custom renderers require esbuild, which is not installed',
      now: 'nothing was read or changed',
      next: 'npm install --save-dev esbuild',
      exit: 2,
      cause: error,
    })
  }
}

/** Writes the file atomically under a content-based name, so that concurrent runs never see a partial file. */
function writeToCache(repoRoot: string, content: Uint8Array): string {
  const folder = join(repoRoot, 'node_modules', '.cache', 'quorate')
  const file = join(folder, `renderers-${createHash('sha256').update(content).digest('hex').slice(0, 16)}.mjs`)
  if (existsSync(file)) return file
  mkdirSync(folder, { recursive: true })
  const tempFile = join(folder, `.half-${randomUUID()}`)
  writeFileSync(tempFile, content)
  renameSync(tempFile, file)
  return file
}

function rethrowFor(registry: string): (error: unknown) => never {
  return (error) => {
    throw registryError(registry, error instanceof Error ? error.message : String(error), error)
  }
}

function registryError(registry: string, reason: string, cause?: unknown): FailureError {
  const importsUnknownName = /\/renderer\.js' does not provide an export/.test(reason)
  return failed('renderers-unusable', registry, {
    what: `the renderer registry cannot be loaded: ${reason}`,
    now: 'nothing was rendered or changed',
    next: importsUnknownName
      ? "correct the import; if an upgrade has renamed that export, quorate's CHANGELOG.md says how to find the new name"
      : "fix the registry; see quorate's docs/contributing/add-a-service.md for an example",
    exit: 1,
    cause,
  })
}

/**
 * Resolves the renderer API to the running quorate, so that there is only one instance of it. In a build, both modules
 * are next to the program.
 */
const runningQuoratePlugin: Plugin = {
  name: 'quorate-itself',
  setup(plugin) {
    plugin.onResolve({ filter: /^quorate\/renderers?$/ }, ({ path }) => ({
      path: new URL(`./${basename(path)}.js`, import.meta.url).href,
      external: true,
    }))
  },
}

function textFilesPlugin(repoRoot: string): Plugin {
  return {
    name: 'text-files',
    setup(plugin) {
      plugin.onLoad({ filter: /\.(njk|sh|py)$/ }, async ({ path }) => {
        const name = relative(resolve(repoRoot), path).split(sep).join('/')
        const file = { name, text: await readFile(path, 'utf8') }
        return { contents: `export default ${JSON.stringify(file)}`, loader: 'js' }
      })
    },
  }
}

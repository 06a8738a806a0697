/** Checks out another commit, and loads code from a checkout without knowing its layout. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Plugin } from 'esbuild'
import type { freshBuild } from '../../scripts/build/build.js'
import type { runCli } from '../../scripts/quorate.ts'
import { findExportingFile, repositoryRoot } from '../conventions/source-tree.ts'
import type { importBundled } from '../tools/bundle.js'

/** Extracts a commit of this repository into an empty folder, and gives it its packages. */
export function checkOutCommit(commit: string, folder: string): void {
  const extract = 'git -C "$1" -c tar.umask=022 archive "$2" | tar -x -C "$3"'
  execFileSync('bash', ['-o', 'pipefail', '-c', extract, 'bash', repositoryRoot, commit, folder])
  const installed = readDependencies(repositoryRoot)
  if (Object.entries(readDependencies(folder)).some(([name, version]) => installed[name] !== version)) {
    execFileSync('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: folder })
    return
  }
  mkdirSync(join(folder, 'node_modules'))
  for (const name of readdirSync(join(repositoryRoot, 'node_modules')).filter((each) => each !== '.cache')) {
    const target = name === 'quorate' ? folder : join(repositoryRoot, 'node_modules', name)
    symlinkSync(target, join(folder, 'node_modules', name))
  }
}

function readDependencies(root: string): Readonly<Record<string, string>> {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  return { ...dependencies, ...devDependencies }
}

const findExport = (root: string, name: string) => join(root, findExportingFile(name, root))

async function importJavaScript<Value>(root: string, name: string): Promise<Value> {
  return (await import(pathToFileURL(findExport(root, name)).href))[name]
}

/** Runs a checkout's own build, unless it is up to date. Returns the URL of the command line. */
export async function buildVersion(root: string): Promise<string> {
  return (await importJavaScript<typeof freshBuild>(root, 'freshBuild'))()
}

/** Loads the command line as users get it. */
export async function loadCommandLine(root: string): Promise<typeof runCli> {
  return (await import(await buildVersion(root))).runCli
}

/**
 * Bundles a checkout's TypeScript with its own bundler. Returns the exports of all files that export one of `names`,
 * and `replace`, which makes every caller of the function `replaceable` call another one.
 */
export async function importVersion(root: string, names: readonly string[], replaceable: string): Promise<unknown> {
  const target = findExport(root, replaceable)
  const addReplace: Plugin = {
    name: 'add-replace',
    setup({ onLoad }) {
      const setter = `export function replace(other) { ${replaceable} = other }`
      onLoad({ filter: /\.ts$/ }, ({ path }) =>
        path === target ? { contents: `${readFileSync(path, 'utf8')}\n${setter}`, loader: 'ts' } : null,
      )
    },
  }
  const files = new Set([target, ...names.map((name) => findExport(root, name))])
  const entry = [...files].map((path) => `export * from ${JSON.stringify(path)}`).join('\n')
  return (await importJavaScript<typeof importBundled>(root, 'importBundled'))(entry, [addReplace])
}

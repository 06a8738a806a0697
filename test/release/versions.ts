/** Checks out another commit, and loads code from a checkout without knowing its layout. */
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Plugin } from 'esbuild'
import type { freshBuild } from '../../scripts/build/build.js'
import type { runCli } from '../../scripts/quorate.ts'
import { findExportingFile, repositoryRoot } from '../conventions/source-tree.ts'
import type { importBundled } from '../tools/bundle.js'

const readCommitFile = (commit: string, path: string) =>
  execFileSync('git', ['-C', repositoryRoot, 'show', `${commit}:${path}`], { encoding: 'utf8' })

/** Extracts a commit of this repository into an empty folder, and gives it its packages. */
export function checkOutCommit(commit: string, folder: string): void {
  const extract = 'git -C "$1" -c tar.umask=022 archive "$2" | tar -x -C "$3"'
  execFileSync('bash', ['-o', 'pipefail', '-c', extract, 'bash', repositoryRoot, commit, folder])

  const packages = ensurePackagesOfCommit(commit)
  mkdirSync(join(folder, 'node_modules'))
  for (const name of readdirSync(packages).filter((each) => each !== '.cache'))
    symlinkSync(name === 'quorate' ? folder : join(packages, name), join(folder, 'node_modules', name))
}

/**
 * Returns a node_modules folder with the commit's packages. The first call may need the npm registry, so it must come
 * before a test enters a network namespace.
 */
export function ensurePackagesOfCommit(commit: string): string {
  const manifest = readCommitFile(commit, 'package.json')
  const installed = listDependencies(readFileSync(join(repositoryRoot, 'package.json'), 'utf8'))
  if (Object.entries(listDependencies(manifest)).every(([name, version]) => installed[name] === version))
    return join(repositoryRoot, 'node_modules')

  const lock = readCommitFile(commit, 'package-lock.json')
  const cached = join(repositoryRoot, 'node_modules/.cache/commits', hash('sha256', lock).slice(0, 16))
  if (!existsSync(cached)) {
    const unfinished = `${cached}.${process.pid}`
    mkdirSync(unfinished, { recursive: true })
    writeFileSync(join(unfinished, 'package.json'), manifest)
    writeFileSync(join(unfinished, 'package-lock.json'), lock)
    execFileSync('npm', ['ci', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: unfinished })
    // Another test file may have been faster.
    if (existsSync(cached)) rmSync(unfinished, { recursive: true })
    else renameSync(unfinished, cached)
  }
  return join(cached, 'node_modules')
}

function listDependencies(manifest: string): Readonly<Record<string, string>> {
  const { dependencies, devDependencies } = JSON.parse(manifest)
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

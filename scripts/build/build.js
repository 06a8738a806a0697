// Builds quorate from its sources into dist/<fingerprint>/, once for each state of the sources.
import { createHash, randomUUID } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { bundledLibraries, refuseUnpinnedLibraries } from './bundled-libraries.js'
import { shareChunks } from './shared-chunks.js'
import { textFile, textFiles } from './text-files.js'

const root = join(dirname(fileURLToPath(import.meta.url)), '../..')
const dist = join(root, 'dist')
/** Some old builds are kept, because a running quorate still loads its commands from one. */
const maxOldBuilds = 4
/** Each becomes <name>.js. Custom renderers import the last two from the running build, which puts them next to all its other files. */
const entryPoints = {
  quorate: 'scripts/quorate.ts',
  renderer: 'renderers/renderer.ts',
  renderers: 'renderers/index.ts',
}
const sources = ['lab.schema.json', 'package-lock.json', 'package.json', 'renderers', 'scripts']

/** Builds the current sources, unless they are already built. @returns {Promise<string>} the URL of the build's quorate.js */
export async function freshBuild() {
  for (;;) {
    const name = fingerprintFiles(sources)
    const folder = join(dist, name)
    // If a source is saved during the build, the result no longer matches its name and is discarded.
    if (!existsSync(folder)) await build(folder, () => fingerprintFiles(sources) === name)
    if (existsSync(folder)) return pathToFileURL(join(folder, 'quorate.js')).href
  }
}

/**
 * Writes the package's JavaScript: the build under a fixed name, and the files that "exports" in package.json refers to.
 * @param {string} target the package's dist/ folder
 */
export async function writePublishedBuild(target) {
  const published = join(target, 'published')
  rmSync(published, { recursive: true, force: true })
  const built = dirname(fileURLToPath(await freshBuild()))
  // The folder may also contain the compile cache of Node.js and a cached tarball.
  cpSync(built, published, { recursive: true, filter: (path) => path === built || /\.(js|txt)$/.test(path) })
  for (const name of Object.keys(entryPoints)) {
    writeFileSync(join(target, `${name}.js`), `export * from './published/${name}.js'\n`)
  }
}

export function fingerprintFiles(/** @type {readonly string[]} */ paths) {
  const stats = paths.flatMap((name) => listFileStats(join(root, name)))
  return createHash('sha256')
    .update([process.version, ...stats.toSorted()].join('\0'))
    .digest('hex')
    .slice(0, 16)
}

/**
 * One line of metadata per file, because reading all files would take longer than `--help` itself. The ctime also detects a file that was replaced by
 * an older one. Golden files are skipped, because only tests read them.
 * @param {string} path @returns {string[]}
 */
function listFileStats(path) {
  const stat = statSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return []
  if (!stat.isDirectory()) return [`${path} ${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`]
  return readdirSync(path).flatMap((name) => (name === 'golden' ? [] : listFileStats(`${path}/${name}`)))
}

/**
 * Builds in a temporary folder and renames it, so that a concurrent launcher never sees a partial build.
 * @param {string} folder @param {() => boolean} isCurrent
 */
async function build(folder, isCurrent) {
  const esbuild = await import('esbuild')
  const { dependencies, peerDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const tempFolder = join(dist, `.tmp-${randomUUID()}`)
  try {
    const { metafile } = await esbuild.build({
      absWorkingDir: root,
      entryPoints,
      outdir: tempFolder,
      bundle: true,
      // Every import() gets its own chunk, so that `check` does not load what only `deploy` needs.
      splitting: true,
      format: 'esm',
      platform: 'node',
      target: 'node26',
      external: Object.keys({ ...dependencies, ...peerDependencies }).filter(
        (name) => !bundledLibraries.includes(name),
      ),
      // Bundled CommonJS libraries and ajv's generated validators call require().
      banner: {
        js: "import { createRequire as $createRequire } from 'node:module'; const require = $createRequire(import.meta.url);",
      },
      // Chunk names are hashes that include source paths, which must not depend on where a linked node_modules really is.
      preserveSymlinks: true,
      // Names are kept for the stack traces in bug reports.
      minifySyntax: true,
      minifyWhitespace: true,
      legalComments: 'none',
      metafile: true,
      logLevel: 'silent',
      plugins: [shareChunks(root, Object.values(entryPoints)), precompileTemplates, textFiles, precompileValidators],
    })
    const libraries = listLibraries(Object.keys(metafile.inputs))
    refuseUnpinnedLibraries(libraries, dependencies)
    writeFileSync(join(tempFolder, 'licences.txt'), collectLicences(libraries))
    if (!isCurrent()) return
    moveIntoPlace(tempFolder, folder)
    removeOldBuilds(folder)
  } finally {
    rmSync(tempFolder, { recursive: true, force: true })
  }
}

/** Compiles templates with the same code that would otherwise compile them on first use. @type {import('esbuild').Plugin} */
const precompileTemplates = {
  name: 'precompile-templates',
  setup({ esbuild, onLoad }) {
    /** @type {Promise<typeof import('./template-compiler.ts')> | undefined} */
    let compiler
    onLoad({ filter: /\.njk$/ }, async ({ path }) => {
      compiler ??= importTypeScript(esbuild, 'scripts/build/template-compiler.ts')
      const compiled = (await compiler).compileTemplate(textFile(path))
      return { contents: (await esbuild.transform(compiled, { minifyIdentifiers: true })).code, loader: 'js' }
    })
  },
}

/**
 * Replaces the placeholder prepared-checks.ts with ajv's validators for the built-in schema. test/package/package.test.ts fails if the filter no longer
 * matches.
 * @type {import('esbuild').Plugin}
 */
const precompileValidators = {
  name: 'precompile-validators',
  setup({ esbuild, onLoad }) {
    onLoad({ filter: /[\\/]prepared-checks\.ts$/ }, async () => {
      const { preparedChecksCode } = await import('../lib/definition/schema/prepare-checks.js')
      /** @type {typeof import('./built-in-schema.ts')} */
      const { builtInSchema } = await importTypeScript(esbuild, 'scripts/build/built-in-schema.ts')
      const { code } = await esbuild.transform(preparedChecksCode(builtInSchema), { minifyIdentifiers: true })
      return { contents: code, loader: 'js', resolveDir: root }
    })
  },
}

/**
 * Imports a TypeScript module that the build itself needs.
 * @param {import('esbuild').PluginBuild['esbuild']} esbuild @param {string} path relative to the repository
 */
async function importTypeScript(esbuild, path) {
  const outfile = join(dist, `.tmp-${randomUUID()}.cjs`)
  try {
    await esbuild.build({
      absWorkingDir: root,
      entryPoints: [path],
      outfile,
      // Libraries are included, so that configuring them does not affect the calling process.
      bundle: true,
      format: 'cjs',
      platform: 'node',
      loader: { '.njk': 'text', '.py': 'text', '.sh': 'text' },
      logLevel: 'silent',
    })
    return await import(pathToFileURL(outfile).href)
  } finally {
    rmSync(outfile, { force: true })
  }
}

/** @param {string[]} inputs paths of the bundled files @returns {{ name: string, version: string, folder: string }[]} */
function listLibraries(inputs) {
  const folders = inputs.flatMap((input) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input)?.[0] ?? [])
  return [...new Set(folders)].toSorted().map((folder) => {
    const { name, version } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
    return { name, version, folder }
  })
}

/** @param {ReturnType<typeof listLibraries>} libraries */
function collectLicences(libraries) {
  return libraries
    .map(({ name, version, folder }) => {
      const file = readdirSync(join(root, folder)).find((each) => /^licen[cs]e/i.test(each))
      const text = file === undefined ? 'see its package.json' : readFileSync(join(root, folder, file), 'utf8')
      return `${name} ${version}\n\n${text}`
    })
    .join(`\n${'-'.repeat(80)}\n`)
}

/** @param {string} tempFolder @param {string} folder */
function moveIntoPlace(tempFolder, folder) {
  mkdirSync(dist, { recursive: true })
  try {
    renameSync(tempFolder, folder)
  } catch (error) {
    // Another launcher may have finished the same build first.
    if (!existsSync(folder)) throw error
  }
}

/** @param {string} current */
function removeOldBuilds(current) {
  const newestFirst = readdirSync(dist)
    .filter((name) => /^[0-9a-f]{16}$/.test(name))
    .map((name) => join(dist, name))
    .filter((folder) => folder !== current)
    .map((folder) => ({ folder, time: statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .toSorted((a, b) => b.time - a.time)
  for (const { folder } of newestFirst.slice(maxOldBuilds)) rmSync(folder, { recursive: true, force: true })
}

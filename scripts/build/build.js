// Builds quorate from its sources into dist/<fingerprint>/, once per state of the sources.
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
import { textFile, textFiles } from './text-files.js'

const top = join(dirname(fileURLToPath(import.meta.url)), '../..')
const dist = join(top, 'dist')
/** Builds of other contents that are kept: a running quorate still loads its verbs from one. */
const kept = 4
const entries = { quorate: 'scripts/quorate.ts', renderer: 'renderers/renderer.ts', renderers: 'renderers/index.ts' }
const sources = ['lab.schema.json', 'package-lock.json', 'package.json', 'renderers', 'scripts']

/** Builds where nobody has built these sources before. @returns {Promise<string>} the URL of the entry */
export async function freshBuild() {
  for (;;) {
    const name = fingerprint()
    const folder = join(dist, name)
    // A source that is saved meanwhile makes another build; this one would carry the wrong name.
    if (!existsSync(folder)) await build(folder, () => fingerprint() === name)
    if (existsSync(folder)) return pathToFileURL(join(folder, 'quorate.js')).href
  }
}

/**
 * What is published of dist/, but for the types: a build, whose name is always the same, and the files that package.json's exports name.
 * @param {string} target the folder that is to be such a dist/
 */
export async function publishedBuild(target) {
  const published = join(target, 'published')
  rmSync(published, { recursive: true, force: true })
  const built = dirname(fileURLToPath(await freshBuild()))
  // package-file.js and load.js keep their own beside the build.
  cpSync(built, published, { recursive: true, filter: (path) => path === built || /\.(js|txt)$/.test(path) })
  for (const entry of Object.keys(entries)) {
    writeFileSync(join(target, `${entry}.js`), `export * from './published/${entry}.js'\n`)
  }
}

/** Of all sources, in an order that no file system decides. */
function fingerprint() {
  const states = sources.flatMap((name) => statesOf(join(top, name)))
  return createHash('sha256')
    .update([process.version, ...states.toSorted()].join('\0'))
    .digest('hex')
    .slice(0, 16)
}

/**
 * The files that are there, and when each was changed, as the file system says: to read them all would take longer than `--help` does. Nobody sets the
 * time of the last change of a file's entry (ctime), so an older file in a newer one's place is seen as well. Goldens are read by tests only.
 * @param {string} path @returns {string[]}
 */
function statesOf(path) {
  const stat = statSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return []
  if (!stat.isDirectory()) return [`${path} ${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`]
  return readdirSync(path).flatMap((name) => (name === 'golden' ? [] : statesOf(`${path}/${name}`)))
}

/**
 * Whole or not at all: two launchers that build at once do not see each other's half.
 * @param {string} folder @param {() => boolean} isStillWanted
 */
async function build(folder, isStillWanted) {
  const { build: bundle } = await import('esbuild')
  const half = join(dist, `.half-${randomUUID()}`)
  try {
    const lazily = Object.entries(entries).map(([name, path]) => `exports.${name} = () => require('./${path}')`)
    const { metafile } = await bundle({
      absWorkingDir: top,
      stdin: { contents: lazily.join('\n'), resolveDir: top, sourcefile: 'entries.cjs' },
      // One script, which load.js runs: V8 keeps the compiled code of no module. A part of it is still only run when it is first imported.
      outfile: join(half, 'program.js'),
      bundle: true,
      format: 'cjs',
      platform: 'node',
      target: 'node20',
      // These have native parts, or are loaded by few runs.
      external: ['@actions/core', 'age-encryption', 'ajv/dist/2020.js', 'esbuild', 'ssh2', 'ssh2-sftp-client'],
      banner: {
        js: "(function (module, require, importOutside, programUrl) {'use strict';const { exports } = module;",
      },
      footer: { js: '})' },
      define: { 'import.meta.url': 'programUrl' },
      minifySyntax: true,
      minifyWhitespace: true,
      legalComments: 'none',
      metafile: true,
      logLevel: 'silent',
      plugins: [compiledTemplates, textFiles, preparedChecks, othersShortened, outsideImports],
    })
    toAscii(join(half, 'program.js'))
    await writeEntries(half)
    writeFileSync(join(half, 'licences.txt'), licencesOf(Object.keys(metafile.inputs)))
    if (!isStillWanted()) return
    keep(half, folder)
    prune(folder)
  } finally {
    rmSync(half, { recursive: true, force: true })
  }
}

/** esbuild leaves other characters in patterns only. One of them has the whole program take twice the memory, and longer to read. @param {string} file */
function toAscii(file) {
  const escaped = (/** @type {string} */ unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll(/[^\0-\x7f]/g, escaped))
}

/** A module for each entry, beside the program: lib/definition/registry.ts relies on it. @param {string} folder */
async function writeEntries(folder) {
  cpSync(join(top, 'scripts/build/load.js'), join(folder, 'load.js'))
  const loaded = /** @type {typeof import('./load.js')} */ (await import(pathToFileURL(join(folder, 'load.js')).href))
  for (const [name, load] of Object.entries(loaded.entries)) {
    const lines = [
      "import { entries } from './load.js'",
      `export const { ${Object.keys(load()).join(', ')} } = entries.${name}()`,
      ...(name === 'quorate' ? ["export { keepCompiled } from './load.js'"] : []),
    ]
    writeFileSync(join(folder, `${name}.js`), `${lines.join('\n')}\n`)
  }
}

/** What is no part of the build is imported, or required, by load.js. @type {import('esbuild').Plugin} */
const outsideImports = {
  name: 'outside-imports',
  setup(plugin) {
    plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8')
        .replaceAll(/\bawait import\((?!'\.)/g, 'await importOutside(')
        .replaceAll('createRequire(import.meta.url)(', 'require('),
      loader: 'ts',
    }))
  },
}

/** In the code of others nobody reads the names of variables; those of quorate's own stay for who has to report a fault. @type {import('esbuild').Plugin} */
const othersShortened = {
  name: 'others-shortened',
  setup({ esbuild, onLoad }) {
    onLoad({ filter: /[\\/]node_modules[\\/].*\.[cm]?js$/ }, async ({ path }) => {
      const { code } = await esbuild.transform(readFileSync(path, 'utf8'), { minifyIdentifiers: true })
      return { contents: code, loader: 'js' }
    })
  },
}

/** Templates, as they would be compiled when they are first used: by the very same code. @type {import('esbuild').Plugin} */
const compiledTemplates = {
  name: 'compiled-templates',
  setup({ esbuild, onLoad }) {
    /** @type {Promise<typeof import('../../renderers/shared/templates/template.ts')> | undefined} */
    let own
    onLoad({ filter: /\.njk$/ }, async ({ path }) => {
      own ??= exportsOf(esbuild, `export { compiledModule } from './renderers/shared/templates/template.ts'`)
      return { contents: (await own).compiledModule(textFile(path)), loader: 'js' }
    })
  },
}

/** What lib/definition/schema/prepared-checks.ts is in a build. @type {import('esbuild').Plugin} */
const preparedChecks = {
  name: 'prepared-checks',
  setup({ esbuild, onLoad }) {
    onLoad({ filter: /[\\/]schema[\\/]prepared-checks\.ts$/ }, async () => {
      const { preparedChecksCode } = await import('../lib/definition/schema/prepare-checks.js')
      const { schema } = await exportsOf(
        esbuild,
        `import { renderers } from './renderers/index.ts'
         import { assembleSchema } from './scripts/lib/definition/schema/schema.ts'
         export const schema = assembleSchema(renderers)`,
      )
      const { code } = await esbuild.transform(preparedChecksCode(schema), { minifyIdentifiers: true })
      return { contents: code, loader: 'js', resolveDir: top }
    })
  },
}

/**
 * What a piece of TypeScript exports, for the build's own use.
 * @param {import('esbuild').PluginBuild['esbuild']} esbuild @param {string} contents
 */
async function exportsOf({ build: bundle }, contents) {
  const outfile = join(dist, `.half-${randomUUID()}.cjs`)
  try {
    await bundle({
      absWorkingDir: top,
      stdin: { contents, resolveDir: top, loader: 'ts' },
      outfile,
      // With libraries of its own: what it sets in them is nobody else's.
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

/** The licences of the packages that went into a build. @param {string[]} inputs */
function licencesOf(inputs) {
  const packages = inputs.flatMap((input) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input)?.[0] ?? [])
  return [...new Set(packages)]
    .toSorted()
    .map((folder) => {
      const file = readdirSync(join(top, folder)).find((name) => /^licen[cs]e/i.test(name))
      const text = file === undefined ? 'see its package.json' : readFileSync(join(top, folder, file), 'utf8')
      return `${folder.replace(/.*node_modules\//, '')}\n\n${text}`
    })
    .join(`\n${'-'.repeat(80)}\n`)
}

/** @param {string} half @param {string} folder */
function keep(half, folder) {
  mkdirSync(dist, { recursive: true })
  try {
    renameSync(half, folder)
  } catch (error) {
    // Another launcher was first, with the same sources.
    if (!existsSync(folder)) throw error
  }
}

/** @param {string} current */
function prune(current) {
  const builds = readdirSync(dist)
    .filter((name) => /^[0-9a-f]{16}$/.test(name))
    .map((name) => join(dist, name))
    .filter((folder) => folder !== current)
    .map((folder) => ({ folder, time: statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .toSorted((a, b) => b.time - a.time)
  for (const { folder } of builds.slice(kept)) rmSync(folder, { recursive: true, force: true })
}

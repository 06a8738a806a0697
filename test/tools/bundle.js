// Runs TypeScript of this repository as a build does: joined into one file. To load its hundreds of modules one by one takes longer than most tests.
import { randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, stop, transform } from 'esbuild'
import { textFiles } from '../../scripts/build/text-files.js'

/**
 * What a module with this text exports. Its imports are looked for from the working directory.
 * @param {string} contents @param {readonly import('esbuild').Plugin[]} plugins take precedence over the usual ones
 */
export async function importBundled(contents, plugins = []) {
  const outfile = join(tmpdir(), `quorate-${randomUUID()}.mjs`)
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: process.cwd(), loader: 'ts' },
    outfile,
    write: false,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    sourcemap: 'external',
    sourcesContent: false,
    // Once it is read, nothing is left of it, however this process ends.
    banner: { js: 'process.getBuiltinModule("fs").rmSync(new URL(import.meta.url));' },
    logLevel: 'silent',
    plugins: [...plugins, textFiles, ownPlaces, notBundled],
  })
  await stop()
  for (const { path, contents: bytes } of outputFiles) {
    if (path === outfile) writeFileSync(outfile, bytes, { flag: 'wx' })
    else traceToSources(pathToFileURL(outfile).href, bytes)
  }
  return await import(pathToFileURL(outfile).href)
}

/** Every module knows where its source is. @type {import('esbuild').Plugin} */
const ownPlaces = {
  name: 'own-places',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, async ({ path }) => {
      const source = readFileSync(path, 'utf8')
      if (!source.includes('import.meta')) return { contents: source, loader: 'ts' }
      const meta = Object.entries({ url: pathToFileURL(path).href, filename: path, dirname: dirname(path) })
      const define = Object.fromEntries(meta.map(([key, value]) => [`import.meta.${key}`, JSON.stringify(value)]))
      return {
        contents: (await transform(source, { loader: 'ts', define, sourcefile: path, sourcemap: 'inline' })).code,
      }
    })
  },
}

/** Packages and JavaScript run as they are. @type {import('esbuild').Plugin} */
const notBundled = {
  name: 'not-bundled',
  setup({ onResolve }) {
    onResolve({ filter: /^[^./]|\.js$/ }, ({ path, resolveDir }) => ({
      path: path.startsWith('.') ? pathToFileURL(join(resolveDir, path)).href : import.meta.resolve(path),
      external: true,
    }))
  },
}

/** Has the stacks of errors name lines of the sources. The map is read when the first one does. @param {string} url @param {Uint8Array} bytes */
function traceToSources(url, bytes) {
  const before = Error.prepareStackTrace
  /** @type {SourceMap | undefined} */
  let map
  Error.prepareStackTrace = (error, frames) =>
    String(before?.(error, frames) ?? [error, ...frames].map(String).join('\n    at ')).replaceAll(
      /(file:\S+):(\d+):(\d+)/g,
      (place, file, line, column) => {
        if (file !== url) return place
        map ??= new SourceMap(JSON.parse(Buffer.from(bytes).toString()))
        const found = map.findOrigin(Number(line), Number(column))
        if (!('fileName' in found)) return place
        return `${fileURLToPath(new URL(found.fileName, url))}:${found.lineNumber}:${found.columnNumber}`
      },
    )
}

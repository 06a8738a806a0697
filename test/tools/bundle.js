// Runs this repository's TypeScript as one bundle, because loading hundreds of modules separately takes longer than most tests.
import { randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, stop, transform } from 'esbuild'
import { textFiles } from '../../scripts/build/text-files.js'

/**
 * Bundles and imports a module with this source. Its imports are resolved from the working directory.
 * @param {string} contents @param {readonly import('esbuild').Plugin[]} plugins take precedence over the default plugins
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
    target: 'node26',
    sourcemap: 'external',
    sourcesContent: false,
    // The bundle deletes itself when it is loaded, so it is not left behind if the process is killed.
    banner: { js: 'process.getBuiltinModule("fs").rmSync(new URL(import.meta.url));' },
    logLevel: 'silent',
    plugins: [...plugins, textFiles, preserveImportMeta, keepExternal],
  })
  await stop()
  for (const { path, contents: bytes } of outputFiles) {
    if (path === outfile) writeFileSync(outfile, bytes, { flag: 'wx' })
    else mapStackTraces(pathToFileURL(outfile).href, bytes)
  }
  return await import(pathToFileURL(outfile).href)
}

/** Makes import.meta refer to each module's source file instead of the bundle. @type {import('esbuild').Plugin} */
const preserveImportMeta = {
  name: 'preserve-import-meta',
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

/** Leaves packages and JavaScript files out of the bundle. @type {import('esbuild').Plugin} */
const keepExternal = {
  name: 'keep-external',
  setup({ onResolve }) {
    onResolve({ filter: /^[^./]|\.js$/ }, ({ path, resolveDir }) => ({
      path: path.startsWith('.') ? pathToFileURL(join(resolveDir, path)).href : import.meta.resolve(path),
      external: true,
    }))
  },
}

/** Makes stack traces point to the source files. The source map is parsed on first use. @param {string} url @param {Uint8Array} bytes */
function mapStackTraces(url, bytes) {
  const previous = Error.prepareStackTrace
  /** @type {SourceMap | undefined} */
  let map
  Error.prepareStackTrace = (error, frames) =>
    String(previous?.(error, frames) ?? [error, ...frames].map(String).join('\n    at ')).replaceAll(
      /(file:\S+):(\d+):(\d+)/g,
      (location, file, line, column) => {
        if (file !== url) return location
        map ??= new SourceMap(JSON.parse(Buffer.from(bytes).toString()))
        const origin = map.findOrigin(Number(line), Number(column))
        if (!('fileName' in origin)) return location
        return `${fileURLToPath(new URL(origin.fileName, url))}:${origin.lineNumber}:${origin.columnNumber}`
      },
    )
}

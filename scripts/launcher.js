#!/usr/bin/env node
// Starts quorate. A checkout is rebuilt whenever its sources have changed; an installed package is already built.
import { existsSync } from 'node:fs'
import module from 'node:module'
import { fileURLToPath } from 'node:url'

const sourceEntry = new URL('./quorate.ts', import.meta.url)
const publishedEntry = new URL('../dist/quorate.js', import.meta.url)

/** Returns the URL of the module to run, after building it if necessary. */
async function resolveEntry() {
  if (!existsSync(sourceEntry)) {
    if (existsSync(publishedEntry)) return publishedEntry.href
    throw new Error('it was not built, because npm installed it from git with scripts disabled')
  }
  const { freshBuild } = await import('./build/build.js')
  return await freshBuild()
}

/**
 * Enables the compile cache of Node.js 22.8 and later. Its default folder is in /tmp, where another user could plant code, so the cache is kept next to
 * the build. If that folder is read-only, Node.js runs without a cache.
 * @param {string} entry
 */
function enableCompileCache(entry) {
  const { enableCompileCache: enable } = /** @type {{ enableCompileCache?: (folder: string) => unknown }} */ (module)
  enable?.(fileURLToPath(new URL('./compile-cache', entry)))
}

try {
  const entry = await resolveEntry()
  enableCompileCache(entry)
  const { main } = await import(entry)
  await main()
  // Flush the output and exit at once, because an orderly shutdown takes longer than some commands do.
  for (const stream of [process.stdout, process.stderr]) await new Promise((done) => stream.write('', done))
  process.exit()
} catch (error) {
  process.stderr.write(
    `error: quorate could not be started: ${error instanceof Error ? error.message : String(error)}\n`,
  )
  process.stderr.write('  next  run "npm ci", without --ignore-scripts if package.json installs quorate from git\n')
  process.exitCode = 4
}

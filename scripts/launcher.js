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

// The sources use newer functions, so an older Node.js could fail in the middle of a deployment.
const requiredNodeVersion = 26
if (Number.parseInt(process.versions.node, 10) < requiredNodeVersion) {
  process.stderr.write(
    `error: quorate needs Node.js ${requiredNodeVersion} or later, but this is ${process.versions.node}\n`,
  )
  process.stderr.write('  now   nothing was changed\n')
  process.stderr.write(
    `  next  install Node.js ${requiredNodeVersion}; for the workflows, then run "quorate upgrade" and commit the result\n`,
  )
  process.exit(4)
}

try {
  const entry = await resolveEntry()
  // The default folder is in /tmp, where another user could plant code. If this one is read-only, Node.js runs without a cache.
  module.enableCompileCache(fileURLToPath(new URL('./compile-cache', entry)))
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

#!/usr/bin/env node
// Starts quorate. In a checkout a build that does not match the sources is never run; an installed package is built already.
import { existsSync } from 'node:fs'

const sources = new URL('./quorate.ts', import.meta.url)
const packed = new URL('../dist/quorate.js', import.meta.url)

/** The entry to run, built first where it has to be. */
async function entry() {
  if (!existsSync(sources)) {
    if (existsSync(packed)) return packed.href
    throw new Error('it was not built: npm took it from git, and was told to run no scripts')
  }
  const { freshBuild } = await import('./build/build.js')
  return await freshBuild()
}

try {
  const { main, keepCompiled } = await import(await entry())
  await main()
  // All that was printed goes out first. To give the memory back in order would take longer than some commands do.
  for (const stream of [process.stdout, process.stderr]) await new Promise((done) => stream.write('', done))
  if (process.exitCode === 0) keepCompiled?.()
  process.exit()
} catch (error) {
  process.stderr.write(
    `error: quorate could not be started: ${error instanceof Error ? error.message : String(error)}\n`,
  )
  process.stderr.write('  next  npm ci; where package.json takes quorate from git, without --ignore-scripts\n')
  process.exitCode = 4
}

import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../roots.ts'

const launcher = join(packageRoot, 'scripts', 'launcher.js')

/**
 * Sets up the launcher in `folder` as an installed package has it, pointing at the running build, and returns its path.
 * In a checkout, the launcher would first check whether the sources have changed.
 */
export function createInstalledLauncher(folder: string): string {
  const build = new URL('./quorate.js', import.meta.url)
  if (!existsSync(fileURLToPath(build))) return launcher
  for (const name of ['dist', 'scripts']) mkdirSync(join(folder, name))
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }\n')
  writeFileSync(join(folder, 'dist/quorate.js'), `export * from ${JSON.stringify(build.href)}\n`)
  const copy = join(folder, 'scripts/launcher.js')
  copyFileSync(launcher, copy)
  return copy
}

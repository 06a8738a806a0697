import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { quoratePackageRoot } from '../roots.ts'

const launcher = join(quoratePackageRoot, 'scripts', 'launcher.js')

/**
 * Creates a launcher for the running build in `folder`, laid out as in an installed package, and returns its path. The
 * launcher of a git checkout is not used, because it first checks whether the sources have changed.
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

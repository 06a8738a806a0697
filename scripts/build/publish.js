// Builds the contents of dist/ for the published package.
import { execFileSync } from 'node:child_process'
import { copyFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writePublishedBuild } from './build.js'

const root = join(dirname(fileURLToPath(import.meta.url)), '../..')

const registryDeclaration = `import type { Renderer } from './renderer.ts'
export declare const renderers: readonly Renderer[]
`

/**
 * Writes the build and its type declarations.
 * @param {string} dist
 */
export async function writePackageDist(dist) {
  await writePublishedBuild(dist)
  const types = join(dist, 'types')
  const compiler = join(root, 'node_modules/typescript/bin/tsc')
  execFileSync(process.execPath, [compiler, '--project', 'tsconfig.types.json', '--outDir', types], {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  // tsc does not copy declaration files. This one gives imported templates their type.
  copyFileSync(join(root, 'renderers/text-files.d.ts'), join(types, 'text-files.d.ts'))
  // Generating the registry's declaration would pull in the types of every service.
  writeFileSync(join(types, 'index.d.ts'), registryDeclaration)
}

// What makes a package of a checkout.
import { execFileSync } from 'node:child_process'
import { copyFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { publishedBuild } from './build.js'

const top = join(dirname(fileURLToPath(import.meta.url)), '../..')

const registry = `import type { Renderer } from './renderer.ts'
export declare const renderers: readonly Renderer[]
`

/**
 * Fills dist/ as an installed package needs it: built, and with types.
 * @param {string} dist
 */
export async function publish(dist) {
  await publishedBuild(dist)
  const types = join(dist, 'types')
  const compiler = join(top, 'node_modules/typescript/bin/tsc')
  execFileSync(process.execPath, [compiler, '--project', 'tsconfig.types.json', '--outDir', types], {
    cwd: top,
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  // The compiler leaves out what is a declaration already: how TypeScript sees a template.
  copyFileSync(join(top, 'renderers/text-files.d.ts'), join(types, 'text-files.d.ts'))
  // That of the registry would bring the types of every service's own files.
  writeFileSync(join(types, 'index.d.ts'), registry)
}

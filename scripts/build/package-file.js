// node scripts/build/package-file.js FOLDER: writes quorate there as `npm pack` would, packed once for the same sources. Beside others that do the same.
import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freshBuild } from './build.js'
import { publish } from './publish.js'

const top = join(dirname(fileURLToPath(import.meta.url)), '../..')
const [, , target = '.'] = process.argv
const { files, name, version } = JSON.parse(readFileSync(join(top, 'package.json'), 'utf8'))
const file = `${name}-${version}.tgz`
const kept = join(dirname(fileURLToPath(await freshBuild())), file)

if (!existsSync(kept)) {
  const half = join(top, 'dist', `.half-${randomUUID()}`)
  try {
    mkdirSync(join(half, 'dist'), { recursive: true })
    // Of a folder named with a pattern npm takes what the pattern says.
    const others = files
      .filter((/** @type {string} */ path) => !path.startsWith('dist/'))
      .map((/** @type {string} */ path) => path.replace(/\/\*.*$/, ''))
    for (const path of ['package.json', 'LICENSE', 'README.md', ...others]) {
      cpSync(join(top, path), join(half, path), { recursive: true })
    }
    await publish(join(half, 'dist'))
    execFileSync('npm', ['pack', '--ignore-scripts', '--loglevel=error'], {
      cwd: half,
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    renameSync(join(half, file), kept)
  } finally {
    rmSync(half, { recursive: true, force: true })
  }
}
copyFileSync(kept, join(target, file))

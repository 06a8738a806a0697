// npm runs this script before it packs or publishes, and for `npm install git+…`, which packs a clone.
import { existsSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const { INIT_CWD: startFolder, npm_command: command = '' } = process.env

// `quorate init` packs the installed package, which is already built. Older versions of npm then run this script even with --ignore-scripts.
const isBuilt = !existsSync(join(root, 'scripts/build/publish.js'))
// npm also runs it after `npm ci` in a checkout. The launcher builds on demand there, and the TypeScript compiler may not be installed.
const isInstalling = ['ci', 'install', 'install-ci-test', 'install-test'].includes(command)
const isCheckout = isInstalling && startFolder !== undefined && realpathSync(startFolder) === root
if (!isBuilt && !isCheckout) await (await import('./build/publish.js')).writePackageDist(join(root, 'dist'))

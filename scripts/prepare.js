// npm runs this before it packs or publishes, and for `npm install git+…`, which packs what it has cloned.
import { existsSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const top = dirname(dirname(fileURLToPath(import.meta.url)))
const { INIT_CWD: calledIn, npm_command: command = '' } = process.env

// `quorate init` packs an installed package, too, which is built already; older versions of npm run this then even with --ignore-scripts.
const isBuilt = !existsSync(join(top, 'scripts/build/publish.js'))
// After `npm ci` in a checkout, too, where the launcher builds what it needs, and the compiler may have been left out.
const isInstalling = ['ci', 'install', 'install-ci-test', 'install-test'].includes(command)
const isCheckout = isInstalling && calledIn !== undefined && realpathSync(calledIn) === top
if (!isBuilt && !isCheckout) await (await import('./build/publish.js')).publish(join(top, 'dist'))

// Runs TypeScript from this repository: node test/ts.js FILE [ARGUMENT …], or node test/ts.js --eval CODE.
import { resolve } from 'node:path'
import { importBundled } from './tools/bundle.js'

// No test may read the developer's ~/.ssh.
process.env.QUORATE_SSH_CONFIG = 'none'

const [file = '', code = ''] = process.argv.slice(2)
process.argv.splice(1, 1)
await importBundled(file === '--eval' ? code : `import ${JSON.stringify(resolve(file))}`)

// node test/ts.js FILE [WORD …], or node test/ts.js --eval TEXT: runs TypeScript of this repository.
import { resolve } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { importBundled } from './tools/bundle.js'
import { keepParsedKeys } from './tools/parsed-keys.js'

// Tests run much code a few times: to optimize it as early as V8 does costs about a tenth of their processor time. Later versions have no such flag.
if (process.versions.node.startsWith('20.')) setFlagsFromString('--interrupt-budget=500000')
// And its inlining costs a twentieth.
setFlagsFromString('--no-turbo-inlining')
keepParsedKeys()

const [file = '', text = ''] = process.argv.slice(2)
process.argv.splice(1, 1)
await importBundled(file === '--eval' ? text : `import ${JSON.stringify(resolve(file))}`)

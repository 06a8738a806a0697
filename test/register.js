import { register } from 'node:module'
import { setFlagsFromString } from 'node:v8'

register('./text-files.js', import.meta.url)

// Tests run much code a few times: to optimize it as early as V8 does costs about a tenth of their processor time. Later versions have no such flag.
if (process.versions.node.startsWith('20.')) setFlagsFromString('--interrupt-budget=2000000')

import { test } from 'uvu'
import { halfway, killsIn, ofOneHost } from './kills.ts'

for (const kill of ['deployer-killed', 'wan-cut', 'node-frozen']) killsIn(ofOneHost, kill, halfway)

test.run()

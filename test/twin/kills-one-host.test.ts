import { test } from 'uvu'
import { halfway, killsIn, ofOneHost } from './kills.ts'

killsIn(ofOneHost, 'deployer-killed', halfway)

test.run()

import { test } from 'uvu'
import { halfway, killsIn, ofAllHosts } from './kills.ts'

killsIn(ofAllHosts, 'deployer-killed', halfway)

test.run()

import { test } from 'uvu'
import { halfway, killsIn, ofOneHost } from './kills.ts'

// A probe writes nothing: to the host it is the same whether the power goes before it or after it.
killsIn(ofOneHost, 'node-rebooted', process.env['QUORATE_EVERY_CASE'] === '1' ? halfway : ['armed', 'activated'])

test.run()

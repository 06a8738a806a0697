import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { GuestCreationPlan } from '../../renderers/renderer.ts'
import { createSimulatedGuestPowerSync } from '../../scripts/lib/simulator/created-guests.ts'
import { withTempFolder } from '../tools/folders.ts'

const startAndStopForever = `const fs = require('node:fs')
fs.writeSync(1, 'ready')
for (;;) { fs.writeFileSync('120', 'boot'); fs.unlinkSync('120') }`

test('the simulation survives a guest that stops while its state is being read', () =>
  withTempFolder(async (node) => {
    const cwd = join(node, 'run/guests')
    mkdirSync(cwd, { recursive: true })
    const sync = createSimulatedGuestPowerSync({ app: { vmid: 120 } as GuestCreationPlan }, [node], () => undefined)
    const child = spawn(process.execPath, ['-e', startAndStopForever], { cwd })
    try {
      await once(child.stdout, 'data')
      assert.not.throws(() => {
        for (let round = 0; round < 50_000; round++) sync()
      })
    } finally {
      child.kill()
      await once(child, 'close')
    }
  }))

test.run()

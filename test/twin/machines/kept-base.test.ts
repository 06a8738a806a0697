import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { Found } from './inside/kept-base.ts'
import { leftBehind, runInside, twin } from './rehearse.ts'

twin('machines with a kept base are as those on which it was deployed, and a damaged one is not used', async () => {
  const bases = mkdtempSync(join(tmpdir(), 'quorate-bases-'))
  process.env['QUORATE_TEST_BASES'] = bases
  const run = () => runInside('scripts/demo/lab', 'kept-base.ts')
  try {
    const first = JSON.parse(await run()) as Found
    const second = JSON.parse(await run()) as Found
    assert.is(first.hadBase, false)
    assert.is(second.hadBase, true)
    const held = { dns1: 'old', dns2: 'old', pve1: 'unchanged', pve2: 'unchanged', pve3: 'unchanged' }
    assert.equal({ ...first, hadBase: true }, { hadBase: true, again: [0, 0], held, votes: ['3', '3', '3'] })
    assert.equal(second, { ...first, hadBase: true })

    const [name = ''] = readdirSync(bases)
    writeFileSync(join(bases, name, 'pve2.tar'), 'no disk')
    assert.is(await run(), '', 'it ends before any machine runs')
    assert.equal(readdirSync(bases), [], 'and the next one begins with nothing')
    assert.equal(leftBehind(), [])
  } finally {
    rmSync(bases, { recursive: true, force: true })
  }
})

twin.run()

/** quorate adopts a manually configured VPN and its hosts' existing keys without disconnecting any host. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { tinc } from '../../../renderers/tinc/index.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { renderMeshLab } from '../../deployment/labs/small-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { findSystemProgram } from '../../tools/system-path.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'

const withOpenssl = testUnlessSkipped(findSystemProgram('openssl') === null ? 'openssl not installed' : null, test)

withOpenssl('adopted VPN hosts keep their keys, and no step runs', async () => {
  const target = renderMeshLab(['n1', 'n2'], {}, { keys: 'on-host' })
  await useAndClose(startTestBench(target, 40, [tinc], { configured: true }), async (bench) => {
    const keys = () =>
      ['n1', 'n2'].map((host) => readFileSync(join(bench.lab.folder(host), 'etc/tinc/mesh/rsa_key.priv'), 'utf8'))
    const before = keys()
    const outcome = await expectSuccess(bench.deploy(target, { adopt: true }))
    assert.equal(outcome.steps, [])
    assert.equal(keys(), before)
    const again = await bench.deploy(target)
    assert.is(again.hosts['n1']?.outcome, 'unchanged')
  })
})

test.run()

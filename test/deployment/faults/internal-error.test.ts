/** An internal error in quorate in the middle of a step, which no host has caused. */
import { existsSync, readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { hostFilePath, startTestBench } from '../bench.ts'
import { renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { interceptMessages } from '../intercept-messages.ts'
import { useAndClose } from '../../tools/closing.ts'

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })
const hosts = ['n1', 'n2', 'n3']

/** From the second activation on, every probe throws an internal error. */
function defective(connect: SshHostConnector): SshHostConnector {
  let activations = 0
  return interceptMessages(connect, async ({ verb }, send) => {
    if (verb === 'activate') activations += 1
    if (activations >= 2 && verb === 'probe') throw new TypeError('a defect')
    return send()
  })
}

test('an internal error is rethrown only after the step is rolled back and the lease is released', () =>
  useAndClose(startTestBench(one, 20, [webRenderer]), async (bench) => {
    assert.is((await bench.deploy(one)).exit, 0)
    const thrown = await bench.deploy(two, { connect: defective(bench.connect) }).then(
      () => null,
      (error: unknown) => error,
    )
    assert.instance(thrown, TypeError)
    assert.equal(
      hosts.map((host) => readFileSync(hostFilePath(bench, host, 'etc/web/web.conf'), 'utf8')),
      ['two\n', 'one\n', 'one\n'],
    )
    for (const host of hosts) {
      assert.not.ok(existsSync(hostFilePath(bench, host, 'var/lib/quorate/lease')), `the lease on ${host} is released`)
      const generations = hostFilePath(bench, host, 'var/lib/quorate/generations')
      for (const name of readdirSync(generations))
        assert.not.ok(existsSync(join(generations, name, 'armed')), `${name} on ${host} is not armed`)
    }
    assert.is((await bench.deploy(two)).exit, 0)
  }))

test.run()

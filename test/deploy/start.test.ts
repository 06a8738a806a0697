/** A run relies only on the host state that it read after all other runs were locked out. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { startDeployedBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })
const hosts = ['n1', 'n2', 'n3']

/** Awaits `before` ahead of every call, so that a test can observe and delay the call. */
function spied(connect: SshHostConnector, before: (call: string) => Promise<void>): SshHostConnector {
  return async (host, way) => {
    const remote = await connect(host, way)
    return {
      ...remote,
      exec: async (command, input, ms, parts) => {
        await before(input)
        return remote.exec(command, input, ms, parts)
      },
      put: (files, ms) => remote.put(files, ms),
      close: () => remote.close(),
    }
  }
}

test('a run sees the changes that another run made between its first inspection and its lease', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const opened = Promise.withResolvers<void>()
    const looked = Promise.withResolvers<void>()
    const finished = Promise.withResolvers<void>()
    // The first run raises its fence and waits until the second has inspected the hosts. The second takes the lease
    // after the first has finished.
    const first = bench
      .deploy(two, {
        connect: spied(bench.connect, async (call) => {
          if (!call.startsWith("main 'open ")) return
          opened.resolve()
          await looked.promise
        }),
      })
      .then((outcome) => {
        finished.resolve()
        return outcome
      })
    await opened.promise
    const second = await bench.deploy(one, {
      connect: spied(bench.connect, async (call) => {
        if (!call.startsWith("main 'lease take")) return
        looked.resolve()
        await finished.promise
      }),
    })
    assert.is((await first).exit, 0)
    assert.is(second.exit, 0, JSON.stringify(second.failure))
    for (const host of hosts) {
      assert.is(second.hosts[host]?.outcome, 'applied')
      assert.is(readFileSync(join(bench.lab.folder(host), 'etc/web/web.conf'), 'utf8'), 'one\n')
    }
  }))

test('a host that responds but refuses the inspection is not treated as lost', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const file = join(bench.lab.folder('n2'), 'var/lib/quorate/format')
    writeFileSync(file, '2\n')
    const { exit, failure } = await bench.deploy(two)
    assert.is(exit, 4)
    assert.match(failure?.what ?? '', 'n2 refuses to be inspected: a newer version of quorate')
    assert.is(failure?.next, 'fix the problem reported by n2; then deploy again')
    writeFileSync(file, '1\n')
    assert.is((await bench.deploy(two)).exit, 0)
  }))

test('a run is refused if two of three nodes do not answer, and leaves no lease on the third', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    await bench.lab.node('n2').kill()
    await bench.lab.node('n3').kill()
    // The outage is accepted, so that only the lease can stop the run.
    const { exit, failure } = await bench.deploy(two, { without: ['n2', 'n3'], acceptOutage: ['web'] })
    assert.is(exit, 4)
    assertFailure(failure, 'lease-no-majority', ['1 of 3', '2'])
    assert.not.ok(existsSync(join(bench.lab.folder('n1'), 'var/lib/quorate/lease')))
    assert.is(readFileSync(join(bench.lab.folder('n1'), 'etc/web/web.conf'), 'utf8'), 'one\n')
  }))

test.run()

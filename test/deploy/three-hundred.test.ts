/**
 * Deploying to 300 independent hosts uses one connection per host and constant memory, and a slow host does not delay
 * the others.
 */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { generateAgentLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { startTestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { useAndClose } from '../tools/closing.ts'
import { renderLabSources } from '../definition/valid-lab.ts'

const hosts = Array.from({ length: 300 }, (_, index) => `h${String(index + 1).padStart(4, '0')}`)
const addresses = Object.fromEntries(
  hosts.map((host, index) => [host, `10.9.${Math.floor(index / 250)}.${(index % 250) + 1}`]),
)
const slow = 'h0007'

function rendered(edition: 0 | 1) {
  // All hosts share this machine with other tests, so they are far slower than real ones.
  const files = generateAgentLab(addresses, 'root', edition).map((file) =>
    file.path === 'lab.yaml' ? { ...file, text: `${file.text}timeoutFactor: 10\n` } : file,
  )
  return renderLabSources(files)
}

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

/** Heap usage in MiB after garbage collection. */
function inUse(): number {
  collect()
  return process.memoryUsage().heapUsed / 2 ** 20
}

/** Tracks the current and the peak number of connections. */
function counted(connect: SshHostConnector) {
  const open = new Map<string, number>()
  let [opening, atOnce, perHost] = [0, 0, 0]
  const change = (host: string, by: number) => {
    const now = (open.get(host) ?? 0) + by
    open.set(host, now)
    perHost = Math.max(perHost, now)
  }
  const counting: SshHostConnector = async (host, way) => {
    atOnce = Math.max(atOnce, (opening += 1))
    try {
      const remote = await connect(host, way)
      change(host, 1)
      return {
        ...remote,
        close() {
          change(host, -1)
          remote.close()
        },
      }
    } finally {
      opening -= 1
    }
  }
  return { connect: counting, most: () => ({ opening: atOnce, perHost }) }
}

test('one run deploys 300 hosts with few connections and constant memory, and a slow host delays no other', () =>
  useAndClose(startTestBench(rendered(0), 5, renderers, { configured: true }), async (bench) => {
    const { connect, most } = counted(bench.connect)
    let [confirmed, early] = [0, 0]
    const { promise: othersAreThrough, resolve: go } = Promise.withResolvers<void>()
    const { exit, failure, steps } = await bench.deploy(rendered(1), {
      adopt: true,
      // Releases the slow host after a failure, because the others will then never finish.
      report: ({ kind }) => kind === 'failed' && go(),
      connect: interceptMessages(connect, async ({ host, verb }, send) => {
        if (host === slow && verb === 'open') await othersAreThrough
        const answer = await send()
        if (verb !== 'confirm') return answer
        confirmed += 1
        if (confirmed === 100) early = inUse()
        if (confirmed === hosts.length - 1) go()
        return answer
      }),
    })
    assert.is(exit, 0, JSON.stringify(failure))
    assert.is(steps.length, hosts.length)
    const { opening, perHost } = most()
    const growth = inUse() / early
    process.stdout.write(
      `${opening} connections opened at once, ${perHost} to a host at most; memory ×${growth.toFixed(2)}\n`,
    )
    assert.ok(opening <= 32 && perHost <= 2)
    assert.ok(growth < 1.5)
  }))

test.run()

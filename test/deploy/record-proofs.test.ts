/** Deploys new records to the test doubles of dnsmasq and Prometheus, which the benchmark relies on. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { adaptRenderingToTestDoubles } from '../../scripts/lib/bench/adapt-to-test-doubles.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { hostFilePath, startDeployedBench } from '../deployment/bench.ts'
import { requireValidLabState } from '../settings/state.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

/** `id` is the end of the printer's address. */
function render(id: number, mac = '02:00:00:00:00:01', target = id) {
  const { rendering } = requireValidLabState({
    'lab.yaml': {
      name: 'proof',
      domain: 'example.lab',
      platform: 'debian',
      debian: 13,
      management: { network: 'lan' },
    },
    'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'] } },
    'nodes/n1.yaml': { id: 1, addresses: { lan: { port: 'eth0', address: '192.0.2.11' } } },
    'services/dnsmasq.yaml': {
      network: 'lan',
      upstream: ['192.0.2.53'],
      servers: { n1: { ranges: ['192.0.2.100-192.0.2.120'] } },
      reservations: { printer: { mac, address: `192.0.2.${id}` } },
    },
    'services/prometheus.yaml': {
      network: 'lan',
      servers: ['n1'],
      exporters: ['n1'],
      targets: { printer: { addresses: [`192.0.2.${target}:80`] } },
    },
  })
  return adaptRenderingToTestDoubles(rendering)
}

test('new records are confirmed without a soak, and are rolled back if the reload does not load them', () =>
  useAndClose(startDeployedBench(render(21), 20, renderers), async (bench) => {
    let soaks = 0
    let isProbing = false
    const sleep = (ms: number) => {
      if (isProbing && ms > 1000) soaks += 1
      return bench.lab.clock.sleep(ms)
    }
    const report = (event: DeployEvent) => {
      if (event.kind === 'phase') isProbing = event.phase === 'activated'
    }
    await expectSuccess(bench.deploy(render(22), { report, clock: { ...bench.lab.clock, sleep } }))
    assert.is(soaks, 0)

    const units = join(hostFilePath(bench, 'n1', ''), '../.lab/bin/units')
    for (const unit of ['dnsmasq', 'prometheus']) writeFileSync(join(units, `${unit}.service`), 'exit 0\n')
    const { exit, failure } = await bench.deploy(render(22, '02:00:00:00:00:02', 23))
    assert.is(exit, 3)
    assert.match(failure?.what ?? '', '/etc/dnsmasq.reservations has not been read since the change')
    assert.match(failure?.what ?? '', '"prometheus.service has loaded the new records", but the check exited with 1')
  }))

test.run()

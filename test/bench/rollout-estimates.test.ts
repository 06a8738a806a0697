import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { planBenchmarkRollouts } from '../../scripts/lib/bench/rollout-estimates.ts'

const planned = await planBenchmarkRollouts()
const findWorkloads = (name: string) => planned.find(({ estimate }) => estimate.name === name)?.workloads ?? []

test("the example lab's first deployment and each ordinary change are estimated at five minutes or less", () => {
  const all = planned.map(({ estimate }) => estimate)
  const [first] = all
  assert.ok(first !== undefined && first.hosts === 16 && first.waves <= 29, JSON.stringify(first))
  for (const { name, steps, seconds } of all) assert.ok(steps > 0 && seconds <= 300, `${name}: ${seconds} s`)
})

test('no step for one more guest is estimated to soak', () => {
  const { waves = 0, seconds } = planned.find(({ estimate }) => estimate.name === 'one more guest')?.estimate ?? {}
  assert.is(seconds, 3 * waves)
})

test("a host's workload has each file and each unit action once", () => {
  const work = findWorkloads('a lower MTU in a VPN')
  assert.equal(
    work.map(({ host, files, commands }) => [host, files.map(({ path }) => path), commands]),
    ['pve1', 'pve2', 'pve3'].map((host) => [
      host,
      ['/etc/tinc/cluster/tinc-up'],
      [
        ['systemctl', 'daemon-reload'],
        ['systemctl', 'enable', 'tinc@cluster.service'],
        ['systemctl', 'restart', 'tinc@cluster.service'],
      ],
    ]),
  )
})

test('a workload includes commands other than unit actions, and the commands that create a guest', () => {
  assert.equal(
    findWorkloads('a sysctl setting on all hosts').map(({ commands }) => commands.map(([program]) => program)),
    Array.from({ length: 16 }, () => ['sysctl']),
  )
  assert.equal(
    findWorkloads('one more guest').flatMap(({ host, creation }) =>
      creation.map((command) => `${host}: ${command.slice(0, 3).join(' ')}`),
    ),
    ['pve3: qm create 123', 'pve3: qm disk resize', 'pve3: qm start 123'],
  )
})

test.run()

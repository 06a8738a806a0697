import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { measureAnsibleRolloutSeconds, ansibleVersion } from '../../scripts/lib/bench/ansible.ts'
import {
  pickRepresentativeBenchmarkHosts,
  type HostFileWritesAndUnitActions,
} from '../../scripts/lib/bench/workloads.ts'
import { planBenchmarkRollouts } from '../../scripts/lib/bench/rollout-estimates.ts'
import { openSshSkipReason } from '../deployment/openssh-skip.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const file = (path: string) => ({ path, mode: '0644', text: 'a = 1\n' })
const host = (name: string, files: number): HostFileWritesAndUnitActions => ({
  host: name,
  files: Array.from({ length: files }, (_, index) => file(`/etc/agent/${index}.conf`)),
  units: [{ unit: 'agent.service', action: 'restart' }],
})

test('a host gets each file of its steps once, and each unit is told once', async () => {
  const all = await planBenchmarkRollouts()
  const smaller = all.find(({ name }) => name === 'a lower MTU in a VPN')
  assert.equal(
    smaller?.workloads.map(({ host: name, files, units }) => [name, files.map(({ path }) => path), units]),
    ['pve1', 'pve2', 'pve3'].map((name) => [
      name,
      ['/etc/tinc/cluster/tinc-up'],
      [{ unit: 'tinc@cluster.service', action: 'restart' }],
    ]),
  )
})

test('hosts with about as much to do count by one of them, and the others by how much they have to do', () => {
  const samples = pickRepresentativeBenchmarkHosts([
    host('a', 1),
    host('b', 19),
    host('c', 1),
    host('d', 21),
    host('e', 1),
  ])
  assert.equal(
    samples.map(({ workload, weight }) => [workload.host, weight]),
    [
      ['c', 3],
      ['d', 42 / 22],
    ],
  )
})

const skipReason = openSshSkipReason ?? ((await ansibleVersion()) === null ? 'Ansible is not installed' : null)
const ansibleTest = testUnlessSkipped(skipReason, test)

ansibleTest('Ansible copies the files to real SSH servers, and restarts their units on simulated systemd', async () => {
  const calls = new Map<string, readonly string[]>()
  const seconds = await measureAnsibleRolloutSeconds([host('a', 1), host('b', 5)], (name, lines) =>
    calls.set(name, lines),
  )
  assert.ok(seconds > 0)
  assert.equal(
    [...calls],
    [
      ['a', ['restart agent.service']],
      ['b', ['restart agent.service']],
    ],
  )
})

test.run()

/** Tests routine operation of a lab on real machines. Each test program makes its own assertions. */
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { withWireguard } from '../../renderers/services/wireguard-lab.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import type { LabEdit } from '../edited-lab.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

/**
 * Returns edits that keep the nodes with their networks, their cluster and a firewall, plus the files whose names match
 * `keepPattern`. Two cores cannot run all of the benchmark lab.
 */
function reduceExampleLab(keepPattern = /^$/): readonly LabEdit[] {
  const removals = ['guests', 'services'].flatMap((folder) =>
    readdirSync(join(repositoryRoot, 'docs/examples/benchmark', folder))
      .filter((name) => !/^(corosync|custom|interfaces|sysctl|tinc)/.test(name) && !keepPattern.test(name))
      .map((name): LabEdit => [`${folder}/${name}`, '', null]),
  )
  return [...removals, ['requirements.yaml', '', null], ['services/firewall.yaml', null, 'hosts: [nodes]\n']]
}

const kubernetesLabEdits: readonly LabEdit[] = [
  ...reduceExampleLab(/^(kube|front|etcd|haproxy|keepalived)/),
  // The rehearsal provides the guests, and the reduced lab has no proxmox service to create them.
  ['guest-defaults.yaml', '', null],
  ...[1, 2, 3].map((number): LabEdit => [`guests/kube${number}.yaml`, 'create: {}\n', '']),
  ['services/haproxy.yaml', 'monitor1: {}, monitor2: {}', 'kube1: {}'],
]

twinTest(
  'after its node dies, a guest starts from its last replica on the predicted node, and its backup restores',
  async () => {
    assert.is(
      await runTwinProgram('docs/examples/demo', 'failover.ts', [['services/dnsmasq.yaml', '', null]]),
      'passed',
    )
  },
)

twinTest('updates and reboots take down one vote at a time, even if a package fails or the run is killed', async () => {
  assert.is(await runTwinProgram('docs/examples/demo', 'upkeep.ts'), 'passed')
  assert.equal(rehearsalLeftovers(), [])
})

twinTest(
  'WireGuard changes do not interrupt the other nodes, and traffic is rerouted around each cut link',
  async () => {
    assert.is(
      await runTwinProgram('docs/examples/benchmark', 'wireguard.ts', [...reduceExampleLab(), ...withWireguard]),
      'passed',
    )
  },
)

const title = 'the Kubernetes API recovers from each node failure and each change, and loses no write'
if (spawnSync('kube-apiserver', ['--version']).status === 0)
  twinTest(title, async () =>
    assert.is(await runTwinProgram('docs/examples/benchmark', 'kubernetes.ts', kubernetesLabEdits), 'passed'),
  )
else twinTest.skip(`${title} (kube-apiserver is not installed)`, () => {})

twinTest.run()

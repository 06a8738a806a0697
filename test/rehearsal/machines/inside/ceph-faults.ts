/**
 * A program for `runTwinProgram`. The nodes run real Ceph, but the lab has no services/ceph.yaml. Tests `import`,
 * `status`, and the gate with a stopped OSD.
 */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { startOperatedCeph } from '../ceph/operated-ceph.ts'

const ceph = await startOperatedCeph()
const { change, folder, nodes, onAllNodes, quorate, sh } = ceph

// The parent of the new lab's folder does not exist yet either.
const imported = join(folder, 'imported/lab')
const importResult = spawnSync(
  process.execPath,
  [
    join(repositoryRoot, 'scripts/launcher.js'),
    'import',
    ...nodes.map((node, index) => `${node}=192.0.2.1${index + 1}`),
    `--out=${imported}`,
    `--identity=${join(folder, 'identity')}`,
    `--known-hosts=${join(folder, 'repository/lab/known_hosts')}`,
  ],
  { encoding: 'utf8' },
)
process.stderr.write(importResult.stdout + importResult.stderr)
const readImported = (file: string) => readFileSync(join(imported, file), 'utf8')
const service = readImported('services/ceph.yaml')
for (const key of ['monitors', 'osds', 'metadataServers'])
  assert.match(service, new RegExp(String.raw`^${key}:[-\s[]+pve1[-\s,]+pve2[-\s,]+pve3`, 'm'))
for (const [key, address] of Object.entries({ network: '10.9.0.11', clusterNetwork: '10.10.0.11' })) {
  const [, network] = new RegExp(`^${key}: (.+)`, 'm').exec(service) ?? []
  assert.match(readImported('nodes/pve1.yaml'), new RegExp(String.raw`^  ${network}:(.*\n   )*.*${address}`, 'm'))
}
assert.match((await quorate('status')).out, 'HEALTH_OK · 3 of 3 monitors in quorum · 6 of 6 OSDs up')

// Without the file, the firewall would close Ceph's ports.
const firewall = await change([['services/firewall.yaml', null, 'hosts: [nodes]\n']])
assert.is.not(firewall.exit, 0)
assert.match(JSON.stringify(firewall.failure), /ceph/i)
for (const rules of await onAllNodes('nft list ruleset')) assert.not.match(rules, 'input')

// With an OSD of pve1 down, a deployment interrupts no other node.
const restartVpn: LabEdit = ['networks.yaml', 'mtu: 1400', 'mtu: 1380']
await sh('pve1', 'systemctl stop ceph-osd@0')
const vpnProcesses = await onAllNodes('pgrep -x tincd')
const refused = await change([restartVpn])
assert.equal([refused.exit, refused.failure?.code], [4, 'ceph-not-ready'])
assert.match(refused.events, 'services/ceph.yaml')
assert.equal(await onAllNodes('pgrep -x tincd'), vpnProcesses)
assert.match((await quorate('status')).out, /HEALTH_WARN[^]*osd\.0 on pve1 is down/)
await ceph.pass()

import { test } from 'uvu'
import type { RunningHost } from '../../../renderers/renderer.ts'
import type { IdentifiedServer } from '../../../scripts/lib/repository/server-facts/read-server-facts.ts'
import { requireOneWholeCluster } from '../../../scripts/lib/repository/server-facts/whole-cluster.ts'
import { assertRefused } from '../../tools/assert-refused.ts'

interface Machine {
  /** Its name, and then its nodes. */
  readonly cluster?: readonly string[]
  readonly usedVmids?: readonly number[]
  readonly platform?: RunningHost['platform']
}

function formatConf([name, ...nodes]: readonly string[]): string {
  const node = (each: string, index: number) =>
    `node {\nname: ${each}\nnodeid: ${index + 1}\nring0_addr: 10.0.0.${index + 1}\n}\n`
  return `nodelist {\n${nodes.map(node).join('')}}\ntotem {\ncluster_name: ${name}\n}\n`
}

function check(machines: Readonly<Record<string, Machine>>): void {
  const servers: IdentifiedServer[] = []
  const hosts: RunningHost[] = []
  for (const [name, { cluster, usedVmids = [], platform = 'proxmox' }] of Object.entries(machines)) {
    const argument = { label: name, host: name, login: { address: name, port: 22, user: 'root' }, fingerprint: null }
    const facts = { usedVmids, gateways: [], dnsServers: [], warnings: [], memberAddresses: new Map() }
    servers.push({ name, key: Buffer.alloc(0), ...argument, ...facts })
    const conf = cluster && {
      '/etc/pve/corosync.conf': { mode: '0640', owner: 'root:root', text: formatConf(cluster) },
    }
    hosts.push({ name, platform, debian: '13.1', files: { ...conf } })
  }
  requireOneWholeCluster(servers, hosts)
}

const member: Machine = { cluster: ['home', 'a', 'B'], usedVmids: [100] }

test('a whole cluster with one of its guests is accepted, and so are single nodes with different VMIDs', () => {
  check({ a: member, b: member, dns: { platform: 'debian' } })
  check({ a: { usedVmids: [100] }, b: { usedVmids: [101] } })
})

test('a part of a cluster, a node outside it, and single nodes that share a VMID are refused', async () => {
  await assertRefused(() => check({ a: member }), 'node-excluded', ['B', '"home"'])
  for (const c of [{}, { cluster: ['work', 'c'] }])
    await assertRefused(() => check({ a: member, b: member, c }), 'cluster-mismatch', ['"home"'])
  await assertRefused(() => check({ a: { usedVmids: [100] }, b: { usedVmids: [100] } }), 'cluster-mismatch', ['100'])
})

test.run()

/** Two nodes, and a simulated quorum device that is not a lab host. */
import { rmSync, writeFileSync } from 'node:fs'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { hostFilePath, startTestBench, type TestBench } from '../bench.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'

export const deviceAddress = '192.0.2.53'

/** `device` is the value of that key in services/corosync.yaml. */
export function pairLabFiles(platform: 'proxmox' | 'debian', device: string | null): Readonly<Record<string, string>> {
  const node = (id: number) => `{ id: ${id}, addresses: { lan: { port: eno1, address: 192.0.2.1${id}/24 } } }`
  return {
    'lab.yaml': `{ name: pair, platform: ${platform}, debian: 13, packages: install, management: { network: lan } }`,
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }',
    'nodes/n1.yaml': node(1),
    'nodes/n2.yaml': node(2),
    'services/interfaces.yaml': 'hosts: [nodes]',
    'services/corosync.yaml': `cluster: pair\nlinks: [lan]\n${device === null ? '' : `device: ${device}\n`}`,
  }
}

export function renderPair(
  platform: 'proxmox' | 'debian',
  device: string | null = `{ host: ${deviceAddress}, network: lan }`,
): LabRendering {
  return renderLabFiles(pairLabFiles(platform, device))
}

/** The simulated host "device" can install corosync-qnetd. The nodes have no certificates. */
export async function startPairWithDevice(platform: 'proxmox' | 'debian'): Promise<TestBench> {
  const pair = renderPair(platform)
  const way = { addresses: [deviceAddress], port: 22, user: 'root', via: [] }
  const device = { ...renderPair('debian').hosts['n1']!, host: 'device', way, services: {}, parts: [], groups: [] }
  const bench = await startTestBench({ ...pair, hosts: { ...pair.hosts, device } }, 20, renderers)
  for (const node of ['n1', 'n2']) rmSync(hostFilePath(bench, node, '/etc/corosync/qdevice'), { recursive: true })
  writeFileSync(
    hostFilePath(bench, 'device', '/run/sim/archive/corosync-qnetd'),
    'path /usr/bin/corosync-qnetd\nconf /etc/corosync/qnetd/nssdb/qnetd-cacert.crt\nunit corosync-qnetd.service\n',
  )
  return bench
}

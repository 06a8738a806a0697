/** A hand-written lab with three nodes and a guest, so that simulated hosts can be tested without a renderer. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { rmSync } from 'node:fs'
import type { HostConfigBundle, FileManifest, LabRendering, SshRoute } from '../../scripts/lib/bundle/rendering.ts'
import { noEffect, type HostAction } from '../../renderers/renderer.ts'
import { startSimulatedLab, type SimulatedLab, type SimulatedLabOptions } from '../../scripts/lib/simulator/lab.ts'
import { createMemoryFolder } from '../memory-folder.ts'

const publicAddress: Record<string, string> = { pve1: '198.51.100.11', pve2: '203.0.113.12', pve3: '192.0.2.13' }

export const smallLabNodes = ['pve1', 'pve2', 'pve3'] as const

/** Returns a node's public address. */
export function smallNodeAddress(node: string): string {
  return publicAddress[node] ?? ''
}

/** Returns the content of a node's interfaces(5) file. */
export function smallNodeInterfaces(node: string, address = publicAddress[node] ?? ''): string {
  const net = (publicAddress[node] ?? '').split('.').slice(0, 3).join('.')
  const last = (publicAddress[node] ?? '').slice(-1)
  return [
    'auto lo',
    'iface lo inet loopback',
    '',
    'iface eno1 inet manual',
    '',
    'auto vmbr0',
    'iface vmbr0 inet static',
    `  address ${address}/24`,
    `  gateway ${net}.1`,
    '  bridge-ports eno1',
    '',
    'auto vmbr1',
    'iface vmbr1 inet static',
    `  address 10.0.1.1${last}/24`,
    '  bridge-ports services',
    '  bridge-ports-condone-regex ^(services|tap.*|veth.*|fwpr.*|v.*)$',
    '  mtu 1400',
    '',
  ].join('\n')
}

const units = [
  'corosync.service',
  'keepalived.service',
  'dnsmasq.service',
  'tinc@cluster.service',
  'tinc@services.service',
]

const packages = {
  corosync: '/usr/sbin/corosync',
  dnsmasq: '/usr/sbin/dnsmasq',
  keepalived: '/usr/sbin/keepalived',
  tinc: '/usr/sbin/tincd',
}

function createBundle(host: string, way: SshRoute, texts: Readonly<Record<string, string>>): HostConfigBundle {
  const acts: readonly HostAction[] = [...units, 'nftables.service'].map((unit) => ({ unit, do: 'restart' }))
  const file = (path: string): FileManifest => ({
    path,
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    from: [],
    onChange: { ...noEffect, acts },
    content: digest(texts[path] ?? ''),
    secrets: {},
    renderHash: digest(texts[path] ?? ''),
  })
  return {
    format: 1,
    lab: 'small',
    host,
    kind: way.via.length === 0 ? 'node' : 'guest',
    platform: 'proxmox',
    way,
    services: {},
    groups: [],
    parts: [
      {
        service: 'interfaces',
        id: 'interfaces',
        layer: 7,
        reach: 'host',
        files: Object.keys(texts).map(file),
        onRemove: noEffect,
        needs: { packages, directories: ['/etc/keepalived'] },
        check: [],
        probe: [],
      },
    ],
  }
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

/** pve1 to pve3 on three public networks, and the guest dns1 behind pve1 and pve2. */
export function smallRendering(): LabRendering {
  const servers = Object.entries(publicAddress).map(([name, address]) =>
    createBundle(
      name,
      { addresses: [address], port: 22, user: 'root', via: [] },
      { '/etc/network/interfaces': smallNodeInterfaces(name) },
    ),
  )
  const guest = createBundle(
    'dns1',
    { addresses: ['10.0.1.53'], port: 22, user: 'root', via: ['pve1', 'pve2'] },
    { '/etc/dnsmasq.conf': '' },
  )
  return {
    format: 1,
    lab: 'small',
    hosts: Object.fromEntries([guest, ...servers].map((host) => [host.host, host])),
    contents: Object.fromEntries(
      Object.keys(publicAddress).map((name) => [digest(smallNodeInterfaces(name)), [smallNodeInterfaces(name)]]),
    ),
    secrets: {},
  }
}

/** Runs a test on a new simulated lab and removes the lab afterwards. */
export async function withSmallLab(
  test: (lab: SimulatedLab) => Promise<void>,
  pace = 50,
  options: Pick<SimulatedLabOptions, 'proxmox'> = {},
): Promise<void> {
  const folder = createMemoryFolder('quorate-embedded-')
  const lab = await startSimulatedLab({ rendering: smallRendering(), folder, pace, ...options })
  try {
    await test(lab)
  } finally {
    await lab.close()
    // Without a quorum, /etc/pve is read-only even for its owner, unless the owner is root.
    spawnSync('chmod', ['-R', 'u+rwX', folder])
    rmSync(folder, { recursive: true, force: true })
  }
}

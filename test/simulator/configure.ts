/** Writes hand-written configuration to the nodes of the small lab and starts the services. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { loginTestClient, type TestClient } from './client.ts'
import { smallNodeAddress, smallNodeInterfaces, smallLabNodes } from './small-lab.ts'

/** Writes a file directly into a host's folder, as if it had always been there. */
export function plantFile(lab: SimulatedLab, host: string, path: string, text: string, mode = 0o644): void {
  const file = join(lab.folder(host), path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
  chmodSync(file, mode)
}

/**
 * Configures, enables and starts both VPNs, corosync and keepalived on all nodes. Returns clients that are still logged
 * in.
 */
export async function configureSmallLab(lab: SimulatedLab): Promise<Readonly<Record<string, TestClient>>> {
  const clients: Record<string, TestClient> = {}
  for (const node of smallLabNodes) {
    const number = node.slice(-1)
    plantFile(lab, node, '/etc/network/interfaces', smallNodeInterfaces(node))
    plantVpnFiles(lab, node, 'cluster', [`ip addr replace 10.0.0.1${number}/24 dev "$INTERFACE"`])
    plantVpnFiles(lab, node, 'services', ['ip link set dev "$INTERFACE" master vmbr1'])
    plantFile(lab, node, '/etc/corosync/corosync.conf', smallCorosyncConf(1))
    plantFile(lab, node, '/etc/keepalived/keepalived.conf', keepalivedConf(number, 260 - 20 * Number(number)))
    const client = await loginTestClient(lab, smallNodeAddress(node))
    clients[node] = client
    const started = await client.exec(
      'ifreload -a && systemctl enable --now tinc@cluster tinc@services && systemctl enable corosync keepalived && systemctl start keepalived',
    )
    if (started.code !== 0) throw new Error(`${node}: ${started.stderr}`)
  }
  for (const client of Object.values(clients)) await client.exec('systemctl start corosync')
  return clients
}

function plantVpnFiles(lab: SimulatedLab, node: string, vpn: string, up: readonly string[]): void {
  const folder = `/etc/tinc/${vpn}`
  const peers = smallLabNodes.filter((peer) => peer !== node).map((peer) => `ConnectTo = ${peer}\n`)
  plantFile(lab, node, `${folder}/tinc.conf`, `Name = ${node}\nMode = switch\n${peers.join('')}`)
  plantFile(lab, node, `${folder}/rsa_key.priv`, 'a stand-in\n', 0o600)
  plantFile(
    lab,
    node,
    `${folder}/tinc-up`,
    `#!/bin/sh\nip link set dev "$INTERFACE" mtu 1400\n${up.join('\n')}\nip link set dev "$INTERFACE" up\n`,
    0o755,
  )
  plantFile(lab, node, `${folder}/tinc-down`, '#!/bin/sh\nip link set dev "$INTERFACE" down\n', 0o755)
  for (const peer of smallLabNodes)
    plantFile(lab, node, `${folder}/hosts/${peer}`, `Address = ${smallNodeAddress(peer)}\nPort = 655\n`)
}

export function smallCorosyncConf(version: number): string {
  const list = smallLabNodes.map((name) => {
    const id = name.slice(-1)
    return `  node {\n    name: ${name}\n    nodeid: ${id}\n    quorum_votes: 1\n    ring0_addr: 10.0.0.1${id}\n  }\n`
  })
  return `totem {\n  version: 2\n  cluster_name: small\n  config_version: ${version}\n}\nnodelist {\n${list.join('')}}\nquorum {\n  provider: corosync_votequorum\n}\n`
}

function keepalivedConf(number: string, priority: number): string {
  const lines = [
    'vrrp_instance services {',
    '  state BACKUP',
    '  interface vmbr1',
    '  virtual_router_id 10',
    `  priority ${priority}`,
    `  unicast_src_ip 10.0.1.1${number}`,
    '  virtual_ipaddress {',
    '    10.0.1.1/24',
    '  }',
    '}',
  ]
  return `${lines.join('\n')}\n`
}

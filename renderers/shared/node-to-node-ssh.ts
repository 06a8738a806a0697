/** Proxmox VE nodes log in to each other as root on port 22, for migration, replication and the API (pve-cluster 9.1.6, SSHInfo.pm). */
import { nodesIn, serviceOf, type Host, type Lab } from '../renderer.ts'
import { allOf, listenAddress, type SshdLine } from './formats/sshd-lines.ts'
import type { LockOut } from './sshd-lock-outs.ts'

/** The networks in which the other nodes connect to a node, each with the setting that chooses it. */
function meetingNetworks(lab: Lab): readonly (readonly [network: string, why: string])[] {
  const names = serviceOf<{ readonly network: string }>(lab, 'hosts')?.network
  const migration = serviceOf<{ readonly datacenter?: { readonly migration?: { readonly network: string } } }>(
    lab,
    'proxmox',
  )?.datacenter?.migration?.network
  return [
    ...(names === undefined ? [] : [[names, 'services/hosts.yaml gives it this address'] as const]),
    ...(migration === undefined ? [] : [[migration, 'it is the migration network in services/proxmox.yaml'] as const]),
  ]
}

/** `lines`: sshd's configuration on the host. Empty if it is not one of several Proxmox VE nodes. */
export function nodeToNodeLockOuts(lab: Lab, host: Host, lines: readonly SshdLine[]): readonly LockOut[] {
  const nodes = nodesIn(lab).filter(({ platform }) => platform === 'proxmox')
  const [listens, ports] = [allOf(lines, 'listenaddress'), allOf(lines, 'port')]
  const first = listens[0] ?? ports[0]
  if (first === undefined || nodes.length < 2 || !nodes.includes(host)) return []
  const hasPort22 = ports.length === 0 || ports.some(({ words }) => words[0] === '22')
  const bound = listens.map(({ words: [word = ''] }) => listenAddress(word))
  const open = bound.filter(({ port }) => (port === null ? hasPort22 : port === 22)).map(({ address }) => address)
  const effect = 'so migration and replication would fail'
  if (listens.length === 0 ? !hasPort22 : open.length === 0) {
    const what = `does not listen on port 22, which Proxmox VE uses between its nodes, ${effect}`
    // root's own ssh_config may name the other port.
    return [{ rule: 'sshd-between-nodes', severity: 'warning', line: first, what, help: 'add "Port 22"' }]
  }
  if (listens.length === 0) return []
  return meetingNetworks(lab).flatMap(([network, why]) => {
    const ip = host.addresses[network]?.addresses[0]?.ip
    if (ip === undefined || [ip, '*', ip.includes(':') ? '::' : '0.0.0.0'].some((one) => open.includes(one))) return []
    const what = `does not listen on ${ip} in "${network}", where the other nodes connect because ${why}, ${effect}`
    return [{ rule: 'sshd-between-nodes', line: first, what, help: `add "ListenAddress ${ip}"`, network }]
  })
}

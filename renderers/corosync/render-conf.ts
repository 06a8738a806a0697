import {
  hostLabPath,
  noEffect,
  serviceLabPath,
  type NodeLocalCopy,
  type HostEffect,
  type ManagedFile,
  type FileSyntax,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import conf from './corosync.conf.njk'
import type { CorosyncSettings } from './settings.ts'

/**
 * Renders corosync.conf in the layout that Proxmox VE uses.
 * On Proxmox VE, one node writes /etc/pve/corosync.conf, and pmxcfs distributes the file and reloads corosync. On other
 * platforms each host has its own file. corosync exits if its config_version differs from that of its peers, so all
 * hosts get the new file before one of them triggers the cluster-wide reload.
 */
export function renderCorosyncConf({ cluster, platform }: CorosyncSettings): ManagedFile {
  const isProxmox = platform === 'proxmox'
  const links = cluster.numbers.map((number, index) => ({ number, priority: cluster.priorities[index] ?? null }))
  const timers = [
    { key: 'token', value: cluster.token },
    { key: 'token_coefficient', value: cluster.tokenCoefficient ?? null },
    { key: 'consensus', value: cluster.consensus },
    { key: 'token_retransmits_before_loss_const', value: cluster.retransmits },
  ].filter(({ value }) => value !== null)
  const pings = [
    { key: 'knet_ping_interval', value: cluster.pingInterval ?? null },
    { key: 'knet_ping_timeout', value: cluster.pingTimeout ?? null },
  ].filter(({ value }) => value !== null)
  const nodes = cluster.nodes.map(({ addresses, written = addresses, ...node }) => ({
    ...node,
    rings: written.map((address, index) => ({ number: cluster.numbers[index] ?? index, address })),
  }))
  return {
    path: isProxmox ? '/etc/pve/corosync.conf' : '/etc/corosync/corosync.conf',
    mode: isProxmox ? '0640' : '0644',
    owner: isProxmox ? 'root:www-data' : 'root:root',
    store: isProxmox ? 'pmxcfs' : 'disk',
    text: template(conf, { cluster, nodes, links, pings, timers, version: { serial: 'corosync' } }),
    from: [
      serviceLabPath('corosync'),
      ...cluster.nodes.map((node) => hostLabPath({ name: node.name, kind: 'node' }, 'addresses')),
    ],
    syntax,
    onChange: isProxmox ? noEffect : reload,
    // The file is never deleted on Proxmox VE, because a node without its cluster waits for quorum at the next boot and
    // starts no guests.
    ...(isProxmox ? { copy, stays: true } : {}),
  }
}

/** See coroparse.c. Keys are matched by name, nodes and links by position. A "#" after a value is part of the value. */
const syntax: FileSyntax = {
  comments: '#',
  indents: true,
  between: ':',
  order: 'keys',
  blocks: true,
  // Left over in clusters that were created with corosync 2. With a nodelist, the address comes from the node entry and
  // the ring number is ignored (corosync 3.1.7).
  idle: ['bindnetaddr', 'ringnumber'],
  naming: ['linknumber'],
}

/**
 * Restarts corosync after its local file is restored. A reload would involve the other members, which may be
 * unreachable, and corosync may have exited after reading an unusable configuration.
 */
const copy: NodeLocalCopy = {
  path: '/etc/corosync/corosync.conf',
  mode: '0644',
  owner: 'root:root',
  acts: [{ unit: 'corosync.service', do: 'restart' }],
}

const reload: HostEffect = { acts: [{ run: ['corosync-cfgtool', '-R'] }], interrupts: [], maxSeconds: 0 }

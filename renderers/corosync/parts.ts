/** Renders corosync.conf, and the drop-ins that start corosync and corosync-qdevice. */
import {
  noEffect,
  serviceLabPath,
  hostLabPath,
  type Part,
  type NodeLocalCopy,
  type HostEffect,
  type ManagedFile,
  type FileSyntax,
} from '../renderer.ts'
import { unitActiveProbe, renderSystemdDropIn, stopAndDisableActions } from '../shared/units/systemd.ts'
import { layers } from '../shared/model/part.ts'
import { defineProbe, definePart } from '../shared/model/defaults.ts'
import { template } from '../shared/templates/template.ts'
import conf from './corosync.conf.njk'
import type { CorosyncSettings, CorosyncClusterSettings, QdeviceSettings } from './settings.ts'

export function renderCorosyncParts(_host: string, settings: CorosyncSettings): readonly Part[] {
  const { device } = settings.cluster
  const parts = [confPart(settings), unitPart(settings)]
  return device === null ? parts : [...parts, qdevicePart(settings, device)]
}

/** corosync-keygen(8) writes the key so that only root can read it. */
const authkeyInstructions =
  'on one node: corosync-keygen; then bring its /etc/corosync/authkey to all others, as it is and with mode 0400'

function confPart(settings: CorosyncSettings): Part {
  const file = renderCorosyncConf(settings)
  // On Proxmox VE, pvecm generates and distributes the key.
  const needsKey = settings.cluster.crypto && settings.platform === 'debian'
  return {
    id: 'corosync',
    layer: layers.clusterMembership,
    reach: 'cluster',
    files: [file],
    onRemove: noEffect,
    needs: {
      packages: { corosync: '/usr/sbin/corosync' },
      directories: ['/etc/corosync'],
      ...(needsKey && { byHand: { '/etc/corosync/authkey': authkeyInstructions } }),
    },
    check: [
      defineProbe({
        title: `corosync accepts ${file.path}`,
        run: ['corosync', '-t', '-c', file.path],
        stderrNot: 'error|warn|unknown|invalid',
      }),
    ],
    // No probe, because the first deployment writes the file everywhere before corosync starts. Later deployments use
    // the group's probes.
    probe: [],
  }
}

/**
 * Renders corosync.conf in the layout that Proxmox VE uses.
 * On Proxmox VE, one node writes /etc/pve/corosync.conf, and pmxcfs distributes the file and reloads corosync. On other
 * platforms each host has its own file. corosync exits if its config_version differs from that of its peers, so all
 * hosts get the new file before one of them triggers the cluster-wide reload.
 */
function renderCorosyncConf({ cluster, platform }: CorosyncSettings): ManagedFile {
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

function unitPart({ node, platform, interfaces }: CorosyncSettings): Part {
  const unit = 'corosync.service'
  const dropIn = renderStartingDropIn(unit, 'networking.service', interfaces, 'links')
  return definePart({
    id: 'corosync.unit',
    layer: layers.clusterMembership,
    // The drop-in stays on Proxmox VE nodes, because their cluster keeps running after corosync is removed from the
    // lab.
    files: [platform === 'proxmox' ? { ...dropIn, stays: true } : dropIn],
    onRemove: { acts: stopAndDisableActions(unit), interrupts: [`corosync@${node}`], maxSeconds: 30 },
    needs: { packages: { corosync: '/usr/sbin/corosync' }, directories: [] },
    probe: [unitActiveProbe(unit, 30)],
  })
}

function renderStartingDropIn(unit: string, after: string, interfaces: readonly string[], labKey: string): ManagedFile {
  const dropIn = { unit, after: [after], interfaces, startPost: null, stopPost: null }
  return renderSystemdDropIn(dropIn, [serviceLabPath('corosync', labKey)], {
    // "start" is a no-op if the unit is already running.
    acts: [{ run: ['systemctl', 'daemon-reload'] }, { unit, do: 'enable' }, { unit, do: 'start' }],
    interrupts: [],
    maxSeconds: 0,
  })
}

/**
 * This file exists if the node has certificates. It is created by corosync-qdevice-net-certutil(8), which `pvecm
 * qdevice setup` calls.
 */
const qdeviceCertDbPath = '/etc/corosync/qdevice/net/nssdb/cert9.db'

const qdeviceUnit = 'corosync-qdevice.service'

/**
 * Returns the part that runs corosync-qdevice on a node. Its ID is chosen to sort after the part for corosync's unit.
 * corosync-qdevice.service requires corosync.service, so it restarts whenever corosync does.
 */
function qdevicePart({ platform, cluster }: CorosyncSettings, device: QdeviceSettings): Part {
  const setupInstructions =
    platform === 'proxmox'
      ? `on one node, once the nodes are one cluster: pvecm qdevice setup ${device.address} (where they are none yet, deploy first without "device:" in services/corosync.yaml)`
      : `on one node: ${qdeviceCertutilCommand(cluster, device)}`
  const dropIn = renderStartingDropIn(qdeviceUnit, 'corosync.service', [], 'device')
  const files = [dropIn, startWithCorosync(dropIn)]
  const interrupts = [`qdevice@${device.host ?? device.address}`]
  return definePart({
    id: 'corosync.witness',
    layer: layers.clusterMembership,
    // The files stay on Proxmox VE nodes, because their cluster keeps running after corosync is removed from the lab,
    // and still needs the device's vote.
    files: platform === 'proxmox' ? files.map((file) => ({ ...file, stays: 'unless-taken-out' })) : files,
    onRemove: { acts: stopAndDisableActions(qdeviceUnit), interrupts, maxSeconds: 30 },
    needs: {
      packages: { 'corosync-qdevice': '/usr/sbin/corosync-qdevice' },
      directories: [],
      ...(device.tls !== 'off' && { byHand: { [qdeviceCertDbPath]: setupInstructions } }),
    },
    probe: [unitActiveProbe(qdeviceUnit, 30)],
  })
}

/** Returns the command that creates the certificates on the quorum device and on all nodes over SSH. */
export function qdeviceCertutilCommand({ name, nodes }: CorosyncClusterSettings, device: QdeviceSettings): string {
  return `corosync-qdevice-net-certutil -Q -n ${name} ${device.address} ${nodes.map(({ addresses }) => addresses[0]).join(' ')}`
}

/**
 * Starts corosync-qdevice whenever corosync starts. If corosync fails at boot because its address is late, systemd
 * cancels the start of corosync-qdevice and would restart only corosync. "Wants=" is not used, because it makes systemd
 * 257 restart a failing corosync without any pause (measured).
 */
function startWithCorosync(dropIn: ManagedFile): ManagedFile {
  const start = `! systemctl --quiet is-enabled ${qdeviceUnit} || systemctl --no-block start ${qdeviceUnit}`
  const text = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPost=-/bin/sh -c '${start}'\n`
  return { ...dropIn, path: '/etc/systemd/system/corosync.service.d/quorate-qdevice.conf', text: [text] }
}

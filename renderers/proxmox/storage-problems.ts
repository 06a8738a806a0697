/** Validates the storages in services/proxmox.yaml. */
import type { Lab } from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { inflect } from '../shared/words.ts'
import type { Reporter } from '../shared/model/findings.ts'
import { proxmoxNodeNames, type PveStorageDefinition } from './definition.ts'
import { normalizeStorageFolders, pveStorageTypeKeys, nfsServerAddress } from './storage.ts'
import { checkStorageOptions } from './storage-option-problems.ts'
import type { ProxmoxService } from './schema.ts'

/**
 * The content types of storages that contain only disks and no files (pve-storage 9.1.7, plugindata in LvmThinPlugin.pm
 * and ZFSPoolPlugin.pm).
 */
const diskContentTypes = ['images', 'rootdir']

type Storage = PveStorageDefinition & { readonly id: string }

export function checkStorages(report: Reporter, { storage = {} }: ProxmoxService, lab: Lab): void {
  const all = Object.entries(storage).map(([id, each]) => ({ id, ...normalizeStorageFolders(each) }))
  const checks = [
    checkType,
    checkContent,
    checkNodes,
    checkNfsNetwork,
    checkServer,
    checkCeph,
    checkLocalStorage,
    checkStorageOptions,
  ]
  for (const each of all) for (const check of checks) check(report.at(each.id), each, lab)
  checkDuplicates(report, all, lab)
}

function checkType(report: Reporter, storage: Storage): void {
  const { id, sparse, mountpoint, shared } = storage
  const given = pveStorageTypeKeys.filter((kind) => storage[kind] !== undefined)
  if (given.length !== 1) {
    const message = `the storage "${id}" ${given.length === 0 ? 'has no type' : `has more than one type: ${given.join(' and ')}`}`
    report.error('storage-of-one-kind', message, `set exactly one of ${pveStorageTypeKeys.join(', ')}`)
  } else if (sparse !== undefined && storage.zfspool === undefined) {
    const message = `"sparse" applies only to zfspool, but the storage "${id}" has the type ${given[0]}`
    report.at('sparse').error('sparse-without-zfs', message, 'remove "sparse"')
  } else if (mountpoint !== undefined && storage.dir === undefined) {
    const message = `"mountpoint" applies only to dir, but the storage "${id}" has the type ${given[0]}`
    report.at('mountpoint').error('mountpoint-without-dir', message, 'remove "mountpoint"')
  } else if (shared !== undefined && (storage.dir ?? storage.lvm ?? storage.existing) === undefined) {
    const message = `"shared" does not apply to the storage "${id}", because its type already determines whether it is shared`
    report.at('shared').error('shared-by-kind', message, 'remove "shared"')
  }
}

/** Proxmox VE ignores content types that the storage type does not support (Plugin.pm decode_value). */
function checkContent(report: Reporter, { id, dir, btrfs, nfs, cifs, existing, pbs, cephfs, content }: Storage): void {
  if ((dir ?? btrfs ?? nfs ?? cifs ?? existing) !== undefined) return
  for (const [index, type] of content.entries()) {
    const item = report.at('content', index)
    if (cephfs !== undefined) {
      if (!diskContentTypes.includes(type)) continue
      const message = `the storage "${id}" is a CephFS, which cannot store disks, so Proxmox VE would ignore "${type}"`
      item.error('content-without-disks', message, `move "${type}" to a storage with  rbd:`)
    } else if (pbs !== undefined) {
      if (type === 'backup') continue
      const message = `the storage "${id}" is a Proxmox Backup Server, so Proxmox VE would ignore "${type}"`
      return item.error('content-of-backups', message, 'write  content: [backup]')
    } else if (!diskContentTypes.includes(type)) {
      const message = `the storage "${id}" can only store disks, so Proxmox VE would ignore "${type}"`
      item.error('content-without-files', message, `move "${type}" to a storage with  dir:  or  nfs:`)
    }
  }
}

function checkNodes(report: Reporter, { nodes = [] }: Storage, lab: Lab): void {
  const known = proxmoxNodeNames(lab)
  for (const [index, name] of nodes.entries()) {
    if (known.includes(name)) continue
    const help = formatDidYouMean(name, known, 'node')
    report.at('nodes', index).error('unknown-node', `there is no Proxmox VE node "${name}"`, help)
  }
}

function checkNfsNetwork(report: Reporter, { id, nfs, nodes }: Storage, lab: Lab): void {
  if (nfs?.network === undefined) return
  const { network: name, server } = nfs
  const network = lab.networks[name]
  if (network === undefined) return report.add([unknownNetworkError(lab, name, report.at('nfs', 'network').location)])
  const isConnected = (host: string) => lab.hosts[host]?.addresses[name] !== undefined
  const isInSubnet = isIpAddress(server) && findContainingSubnet(server, network.subnets) !== null
  if (nfsServerAddress(lab, nfs) === undefined && !isInSubnet) {
    const message = `"${server}" is neither a host in the network "${name}" nor an address in its subnets`
    const help = formatDidYouMean(server, Object.keys(lab.hosts).filter(isConnected), `host in "${name}"`)
    return report.at('nfs', 'server').missingAddress(server, name).error('share-not-in-network', message, help)
  }
  const unconnected = proxmoxNodeNames(lab).filter((node) => (nodes?.includes(node) ?? true) && !isConnected(node))
  if (unconnected.length === 0) return
  const message = `${unconnected.join(', ')} ${inflect(unconnected, 'uses', 'use')} the storage "${id}" but ${inflect(unconnected, 'has', 'have')} no address in its network "${name}"`
  const help = `add an address in "${name}", or list only the nodes that have one under "nodes"`
  report.at('nfs', 'network').error('share-out-of-reach', message, help)
}

const dnsName = /^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)*[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/i

/** Proxmox VE skips a storage whose server is neither an address nor a DNS name (pve-storage, Plugin.pm verify_server). */
function checkServer(report: Reporter, storage: Storage, lab: Lab): void {
  for (const kind of ['nfs', 'cifs', 'pbs'] as const) {
    const server = storage[kind]?.server
    if (server === undefined || isIpAddress(server) || storage.nfs?.network !== undefined) continue
    const item = report.at(kind, 'server')
    if (!dnsName.test(server)) {
      const message = `"${server}" is neither an address nor a DNS name, so Proxmox VE would ignore the storage "${storage.id}"`
      item.error('storage-server', message, 'write the name or address without a port: nas.example.org')
    } else if (kind === 'nfs' && Object.hasOwn(lab.hosts, server)) {
      const message = `${server} is a host in the lab, but without "network" the nodes depend on name resolution to reach it`
      item.warning('share-without-network', message, `add  network: ${Object.keys(lab.hosts[server]!.addresses)[0]}`)
    }
  }
}

function checkCeph(report: Reporter, { id, rbd, cephfs }: Storage): void {
  const { monitors, username } = rbd ?? cephfs ?? {}
  const kind = rbd === undefined ? 'cephfs' : 'rbd'
  if (monitors === undefined && username !== undefined) {
    const message = `"username" is for an external Ceph cluster, but the storage "${id}" has no "monitors"`
    const help = 'add "monitors", or remove "username" to use the cluster on the nodes'
    report.at(kind, 'username').error('ceph-user-without-monitors', message, help)
  }
  for (const [index, monitor] of (monitors ?? []).entries()) {
    const [, ipv6, host = '', port = '1'] = /^(?:\[(.+:.+)\]|([^:]+))(?::(\d+))?$/.exec(monitor) ?? []
    const isHost = ipv6 === undefined ? dnsName.test(host) : isIpAddress(ipv6)
    if (isIpAddress(monitor) || (isHost && Number(port) >= 1 && Number(port) <= 65535)) continue
    const message = `"${monitor}" is neither an address nor a DNS name with an optional port`
    const help = 'write one monitor per item, such as 10.0.3.1, 10.0.3.1:3300 or "[fd00::1]:3300"'
    report.at(kind, 'monitors', index).error('ceph-monitor-address', message, help)
  }
}

/**
 * Proxmox VE overrides any other definition of "local" when it reads the file (pve-storage, Plugin.pm parse_config).
 */
function checkLocalStorage(report: Reporter, { id, dir, existing, nodes }: Storage): void {
  if (id !== 'local' || ((dir === '/var/lib/vz' || existing === 'dir') && nodes === undefined)) return
  const message = 'Proxmox VE always defines "local" as the directory /var/lib/vz on all nodes, regardless of the lab'
  report.error('local-is-fixed', message, 'choose another id, or write  dir: /var/lib/vz  and remove "nodes"')
}

/** Two storages at the same location see each other's disks, and can delete them. */
function checkDuplicates(report: Reporter, all: readonly Storage[], lab: Lab): void {
  const byLocation = new Map<string, Storage>()
  for (const storage of all) {
    const { id, dir, btrfs, lvm, lvmthin, zfspool, pbs, nodes = proxmoxNodeNames(lab) } = storage
    const location = dir ?? btrfs ?? lvm ?? lvmthin ?? zfspool ?? remoteLocation(storage)
    if (location === null) continue
    // A volume group and a ZFS pool may have the same name.
    const keys = nodes.map((node) => `${node} ${zfspool === undefined ? '' : 'zfs'} ${location}`)
    const [other] = keys.flatMap((key) => byLocation.get(key) ?? [])
    for (const key of keys) byLocation.set(key, storage)
    // A storage has only one key, so the backups that need an earlier key take a second storage.
    if (other === undefined || pbs?.encrypted === true || other.pbs?.encrypted === true) continue
    const message = `the storages "${other.id}" and "${id}" both use ${location}, so each would treat the other's files as its own`
    const help = 'keep only one of them, and list all the content types under its "content"'
    // A disk then has two names, and Proxmox VE may delete it under the one that no guest uses.
    const hasSharedDisks = (['images', 'rootdir'] as const).some((type) =>
      [storage, other].every(({ content }) => content.includes(type)),
    )
    report.at(id)[hasSharedDisks ? 'acceptableError' : 'warning']('storage-twice', message, help)
  }
}

function remoteLocation({ nfs, cifs, pbs, rbd, cephfs }: Storage): string | null {
  if (nfs !== undefined) return `${nfs.server}:${nfs.export}`
  if (cifs !== undefined) return `//${cifs.server}/${cifs.share}${cifs.subdir ?? ''}`
  if (pbs !== undefined) return `${pbs.server}:${pbs.datastore}/${pbs.namespace ?? ''}`
  const monitors = (rbd ?? cephfs)?.monitors
  const cluster = monitors === undefined ? '' : ` at ${monitors.toSorted().join(', ')}`
  if (rbd !== undefined) return `the Ceph pool ${[rbd.pool, rbd.namespace ?? []].flat().join('/')}${cluster}`
  return cephfs === undefined ? null : `the CephFS folder ${cephfs.name ?? ''}${cephfs.subdir ?? '/'}${cluster}`
}

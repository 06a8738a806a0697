import { warningFinding, errorFinding, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { inflect } from '../shared/words.ts'
import type { PveStorageDefinition } from './definition-types.ts'
import { proxmoxNodes } from './nodes.ts'
import { nfsServerAddresses, normalizeStorageFolders, pveStorageTypeKeys as kinds } from './storage.ts'
import type { ProxmoxService } from './schema.ts'

/**
 * The content types of storages that contain only disks and no files (pve-storage 9.1.7, plugindata in LvmThinPlugin.pm
 * and ZFSPoolPlugin.pm).
 */
const diskContentTypes = ['images', 'rootdir']

export function validatePveStorages(lab: Lab, { storage = {} }: ProxmoxService): readonly Finding[] {
  const all = Object.entries(storage).map(([id, each]) => [id, normalizeStorageFolders(each)] as const)
  return [
    ...all.flatMap(([id, definition]) => [
      ...kindProblems(id, definition),
      ...contentProblems(id, definition),
      ...nodeProblems(lab, id, definition),
      ...nfsNetworkProblems(lab, id, definition),
      ...serverProblems(lab, id, definition),
      ...cephProblems(id, definition),
      ...localStorageProblems(id, definition),
    ]),
    ...duplicateStorageProblems(lab, all),
  ]
}

function kindProblems(id: string, storage: PveStorageDefinition): readonly Finding[] {
  const given = kinds.filter((kind) => storage[kind] !== undefined)
  const at = serviceLabPath('proxmox', 'storage', id)
  if (given.length !== 1) {
    const message = `the storage "${id}" ${given.length === 0 ? 'has no type' : `has more than one type: ${given.join(' and ')}`}`
    return [errorFinding('storage-of-one-kind', at, message, `set exactly one of ${kinds.join(', ')}`)]
  }
  if (storage.sparse !== undefined && storage.zfspool === undefined) {
    const message = `"sparse" applies only to zfspool, but the storage "${id}" has the type ${given[0]}`
    return [
      errorFinding(
        'sparse-without-zfs',
        serviceLabPath('proxmox', 'storage', id, 'sparse'),
        message,
        'remove "sparse"',
      ),
    ]
  }
  if (storage.mountpoint !== undefined && storage.dir === undefined) {
    const message = `"mountpoint" applies only to dir, but the storage "${id}" has the type ${given[0]}`
    return [
      errorFinding(
        'mountpoint-without-dir',
        serviceLabPath('proxmox', 'storage', id, 'mountpoint'),
        message,
        'remove "mountpoint"',
      ),
    ]
  }
  if (storage.shared === undefined || (storage.dir ?? storage.lvm ?? storage.existing) !== undefined) return []
  const message = `"shared" does not apply to the storage "${id}", because its type already determines whether it is shared`
  return [
    errorFinding('shared-by-kind', serviceLabPath('proxmox', 'storage', id, 'shared'), message, 'remove "shared"'),
  ]
}

/** Proxmox VE ignores content types that the storage type does not support (Plugin.pm decode_value). */
function contentProblems(
  id: string,
  { dir, btrfs, nfs, cifs, existing, pbs, cephfs, content }: PveStorageDefinition,
): readonly Finding[] {
  if ((dir ?? btrfs ?? nfs ?? cifs ?? existing) !== undefined) return []
  if (cephfs !== undefined) {
    return content.flatMap((contentType, index) => {
      if (!diskContentTypes.includes(contentType)) return []
      const at = serviceLabPath('proxmox', 'storage', id, 'content', index)
      const message = `the storage "${id}" is a CephFS, which cannot store disks, so Proxmox VE would ignore "${contentType}"`
      return [errorFinding('content-without-disks', at, message, `move "${contentType}" to a storage with  rbd:`)]
    })
  }
  if (pbs !== undefined) {
    const other = content.findIndex((contentType) => contentType !== 'backup')
    if (other === -1) return []
    const at = serviceLabPath('proxmox', 'storage', id, 'content', other)
    const message = `the storage "${id}" is a Proxmox Backup Server, so Proxmox VE would ignore "${content[other]}"`
    return [errorFinding('content-of-backups', at, message, 'write  content: [backup]')]
  }
  return content.flatMap((contentType, index) => {
    if (diskContentTypes.includes(contentType)) return []
    const at = serviceLabPath('proxmox', 'storage', id, 'content', index)
    const message = `the storage "${id}" can only store disks, so Proxmox VE would ignore "${contentType}"`
    return [
      errorFinding('content-without-files', at, message, `move "${contentType}" to a storage with  dir:  or  nfs:`),
    ]
  })
}

function nodeProblems(lab: Lab, id: string, { nodes = [] }: PveStorageDefinition): readonly Finding[] {
  const nodeNames = proxmoxNodes(lab).map(({ name }) => name)
  return nodes.flatMap((name, index) => {
    if (nodeNames.includes(name)) return []
    const at = serviceLabPath('proxmox', 'storage', id, 'nodes', index)
    return [
      errorFinding(
        'unknown-node',
        at,
        `there is no Proxmox VE node "${name}"`,
        formatDidYouMeanHelp(name, nodeNames, 'node'),
      ),
    ]
  })
}

function nfsNetworkProblems(lab: Lab, id: string, { nfs, nodes }: PveStorageDefinition): readonly Finding[] {
  if (nfs?.network === undefined) return []
  const { network: name } = nfs
  const nfsPath = (key: string) => serviceLabPath('proxmox', 'storage', id, 'nfs', key)
  const network = lab.networks[name]
  if (network === undefined) return [unknownNetworkError(lab, name, nfsPath('network'))]
  const isServerInNetwork =
    nfsServerAddresses(lab, nfs).length > 0 ||
    (isIpAddress(nfs.server) && findContainingSubnet(nfs.server, network.subnets) !== null)
  if (!isServerInNetwork) {
    const message = `"${nfs.server}" is neither a host in the network "${name}" nor an address in its subnets`
    const help = formatDidYouMeanHelp(
      nfs.server,
      Object.values(lab.hosts)
        .filter(({ addresses }) => addresses[name] !== undefined)
        .map((host) => host.name),
      `host in "${name}"`,
    )
    return [errorFinding('share-not-in-network', nfsPath('server'), message, help)]
  }
  const users = proxmoxNodes(lab).filter((node) => nodes === undefined || nodes.includes(node.name))
  const unconnectedNodes = users.filter(({ addresses }) => addresses[name] === undefined).map((host) => host.name)
  if (unconnectedNodes.length === 0) return []
  const message = `${unconnectedNodes.join(', ')} ${inflect(unconnectedNodes, 'uses', 'use')} the storage "${id}" but ${inflect(unconnectedNodes, 'has', 'have')} no address in its network "${name}"`
  return [
    errorFinding(
      'share-out-of-reach',
      nfsPath('network'),
      message,
      `add an address in "${name}", or list only the nodes that have one under "nodes"`,
    ),
  ]
}

const dnsName = /^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)*[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/i

/** Proxmox VE skips a storage whose server is neither an address nor a DNS name (pve-storage, Plugin.pm verify_server). */
function serverProblems(lab: Lab, id: string, storage: PveStorageDefinition): readonly Finding[] {
  return (['nfs', 'cifs', 'pbs'] as const).flatMap((kind) => {
    const server = storage[kind]?.server
    if (server === undefined || isIpAddress(server) || storage.nfs?.network !== undefined) return []
    const at = serviceLabPath('proxmox', 'storage', id, kind, 'server')
    if (!dnsName.test(server)) {
      const message = `"${server}" is neither an address nor a DNS name, so Proxmox VE would ignore the storage "${id}"`
      return [errorFinding('storage-server', at, message, 'write the name or address without a port: nas.example.org')]
    }
    if (kind !== 'nfs' || !Object.hasOwn(lab.hosts, server)) return []
    const message = `${server} is a host in the lab, but without "network" the nodes depend on name resolution to reach it`
    const help = `add  network: ${Object.keys(lab.hosts[server]?.addresses ?? {})[0]}`
    return [warningFinding('share-without-network', at, message, help)]
  })
}

function cephProblems(id: string, { rbd, cephfs }: PveStorageDefinition): readonly Finding[] {
  const { monitors, username } = rbd ?? cephfs ?? {}
  const at = (...keys: readonly (string | number)[]) =>
    serviceLabPath('proxmox', 'storage', id, rbd === undefined ? 'cephfs' : 'rbd', ...keys)
  if (monitors === undefined && username !== undefined) {
    const message = `"username" is for an external Ceph cluster, but the storage "${id}" has no "monitors"`
    const help = 'add "monitors", or remove "username" to use the cluster on the nodes'
    return [errorFinding('ceph-user-without-monitors', at('username'), message, help)]
  }
  return (monitors ?? []).flatMap((monitor, index) => {
    const [, ipv6, host = '', port = '1'] = /^(?:\[(.+:.+)\]|([^:]+))(?::(\d+))?$/.exec(monitor) ?? []
    const isHost = ipv6 === undefined ? dnsName.test(host) : isIpAddress(ipv6)
    if (isIpAddress(monitor) || (isHost && Number(port) >= 1 && Number(port) <= 65535)) return []
    const message = `"${monitor}" is neither an address nor a DNS name with an optional port`
    const help = 'write one monitor per item, such as 10.0.3.1, 10.0.3.1:3300 or "[fd00::1]:3300"'
    return [errorFinding('ceph-monitor-address', at('monitors', index), message, help)]
  })
}

/** Null for other types of storage. */
function cephLocation({ rbd, cephfs }: PveStorageDefinition): string | null {
  const monitors = (rbd ?? cephfs)?.monitors
  const cluster = monitors === undefined ? '' : ` at ${monitors.toSorted().join(', ')}`
  if (rbd !== undefined) return `the Ceph pool ${[rbd.pool, rbd.namespace ?? []].flat().join('/')}${cluster}`
  return cephfs === undefined ? null : `the CephFS folder ${cephfs.name ?? ''}${cephfs.subdir ?? '/'}${cluster}`
}

/**
 * Proxmox VE overrides any other definition of "local" when it reads the file (pve-storage, Plugin.pm parse_config).
 */
function localStorageProblems(id: string, { dir, existing, nodes }: PveStorageDefinition): readonly Finding[] {
  if (id !== 'local' || ((dir === '/var/lib/vz' || existing === 'dir') && nodes === undefined)) return []
  const message = 'Proxmox VE always defines "local" as the directory /var/lib/vz on all nodes, regardless of the lab'
  return [
    errorFinding(
      'local-is-fixed',
      serviceLabPath('proxmox', 'storage', id),
      message,
      'choose another id, or write  dir: /var/lib/vz  and remove "nodes"',
    ),
  ]
}

/** Two storages at the same location see each other's disks, and can delete them. */
function duplicateStorageProblems(
  lab: Lab,
  all: readonly (readonly [string, PveStorageDefinition])[],
): readonly Finding[] {
  const allNodes = proxmoxNodes(lab).map(({ name }) => name)
  const idsByLocation = new Map<string, string>()
  return all.flatMap(([id, storage]) => {
    const { dir, btrfs, lvm, lvmthin, zfspool, nfs, cifs, pbs, nodes = allNodes } = storage
    const share = nfs === undefined ? undefined : `${nfs.server}:${nfs.export}`
    const store = pbs === undefined ? undefined : `${pbs.server}:${pbs.datastore}/${pbs.namespace ?? ''}`
    const smb = cifs === undefined ? undefined : `//${cifs.server}/${cifs.share}${cifs.subdir ?? ''}`
    const location = dir ?? btrfs ?? lvm ?? lvmthin ?? zfspool ?? share ?? smb ?? store ?? cephLocation(storage)
    if (location === null) return []
    // A volume group and a ZFS pool may have the same name.
    const key = (node: string) => `${node} ${zfspool === undefined ? '' : 'zfs'} ${location}`
    const other = nodes.map((node) => idsByLocation.get(key(node))).find((owner) => owner !== undefined)
    for (const node of nodes) idsByLocation.set(key(node), id)
    // A storage has only one key, so the backups that need an earlier key take a second storage.
    const hasKey = all.some(([name, each]) => [id, other].includes(name) && each.pbs?.encrypted === true)
    if (other === undefined || hasKey) return []
    const message = `the storages "${other}" and "${id}" both use ${location}, so each would treat the other's files as its own`
    return [
      warningFinding(
        'storage-twice',
        serviceLabPath('proxmox', 'storage', id),
        message,
        'keep only one of them, and list all the content types under its "content"',
      ),
    ]
  })
}

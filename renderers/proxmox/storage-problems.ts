import { doubt, mistake, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { isAddress, subnetOf } from '../shared/network/subnet.ts'
import { unknownNetwork } from '../shared/unknown-name.ts'
import type { Storage } from './definition.ts'
import { proxmoxNodes } from './nodes.ts'
import { addressesOf, storageKinds as kinds } from './storage.ts'
import type { ProxmoxService } from './schema.ts'

/** Disks, and no files: read in pve-storage 9.1.7, LvmThinPlugin.pm and ZFSPoolPlugin.pm plugindata. */
const ofDisks = ['images', 'rootdir']

export function storageProblems(lab: Lab, { storage = {} }: ProxmoxService): readonly Finding[] {
  const all = Object.entries(storage)
  return [
    ...all.flatMap(([id, each]) => [
      ...kindOf(id, each),
      ...contentOf(id, each),
      ...nodesOf(lab, id, each),
      ...shareOf(lab, id, each),
      ...serverOf(lab, id, each),
      ...local(id, each),
    ]),
    ...twice(all),
  ]
}

function kindOf(id: string, storage: Storage): readonly Finding[] {
  const given = kinds.filter((kind) => storage[kind] !== undefined)
  const at = servicePlace('proxmox', 'storage', id)
  if (given.length !== 1) {
    const message = `the storage "${id}" ${given.length === 0 ? 'does not say where it is' : `is ${given.join(' and ')} at once`}`
    return [mistake('storage-of-one-kind', at, message, `give it exactly one of ${kinds.join(', ')}`)]
  }
  if (storage.sparse !== undefined && storage.zfspool === undefined) {
    const message = `"sparse" is an option of zfspool, and the storage "${id}" is ${given[0]}`
    return [mistake('sparse-without-zfs', servicePlace('proxmox', 'storage', id, 'sparse'), message, 'remove "sparse"')]
  }
  if (storage.shared === undefined || (storage.dir ?? storage.lvm ?? storage.existing) !== undefined) return []
  const message = `the storage "${id}" is not a folder, and Proxmox VE knows from its kind whether it is shared`
  return [mistake('shared-by-kind', servicePlace('proxmox', 'storage', id, 'shared'), message, 'remove "shared"')]
}

/** What a kind of storage cannot hold is left out when the file is read (Plugin.pm decode_value). */
function contentOf(id: string, { dir, btrfs, nfs, cifs, existing, pbs, content }: Storage): readonly Finding[] {
  if ((dir ?? btrfs ?? nfs ?? cifs ?? existing) !== undefined) return []
  if (pbs !== undefined) {
    const other = content.findIndex((each) => each !== 'backup')
    if (other === -1) return []
    const at = servicePlace('proxmox', 'storage', id, 'content', other)
    const message = `the storage "${id}" is a server for backups, and Proxmox VE would leave out "${content[other]}"`
    return [mistake('content-of-backups', at, message, 'write  content: [backup]')]
  }
  return content.flatMap((each, index) => {
    if (ofDisks.includes(each)) return []
    const at = servicePlace('proxmox', 'storage', id, 'content', index)
    const message = `the storage "${id}" holds disks only, and Proxmox VE would leave out "${each}"`
    return [mistake('content-without-files', at, message, `list "${each}" at a storage with  dir:  or  nfs:`)]
  })
}

function nodesOf(lab: Lab, id: string, { nodes = [] }: Storage): readonly Finding[] {
  const known = proxmoxNodes(lab).map(({ name }) => name)
  return nodes.flatMap((name, index) => {
    if (known.includes(name)) return []
    const at = servicePlace('proxmox', 'storage', id, 'nodes', index)
    return [mistake('unknown-node', at, `no node "${name}" runs Proxmox VE`, remedyForName(name, known, 'node'))]
  })
}

function shareOf(lab: Lab, id: string, { nfs, nodes }: Storage): readonly Finding[] {
  if (nfs?.network === undefined) return []
  const { network: name } = nfs
  const place = (key: string) => servicePlace('proxmox', 'storage', id, 'nfs', key)
  const network = lab.networks[name]
  if (network === undefined) return [unknownNetwork(lab, name, place('network'))]
  const isThere =
    addressesOf(lab, nfs).length > 0 || (isAddress(nfs.server) && subnetOf(nfs.server, network.subnets) !== null)
  if (!isThere) {
    const message = `"${nfs.server}" is not a host with an address in "${name}", and not an address in its subnets`
    const help = remedyForName(
      nfs.server,
      Object.values(lab.hosts)
        .filter(({ addresses }) => addresses[name] !== undefined)
        .map((host) => host.name),
      'host there',
    )
    return [mistake('share-not-in-network', place('server'), message, help)]
  }
  const users = proxmoxNodes(lab).filter((node) => nodes === undefined || nodes.includes(node.name))
  const without = users.filter(({ addresses }) => addresses[name] === undefined).map((host) => host.name)
  if (without.length === 0) return []
  const message = `${without.join(', ')} ${without.length === 1 ? 'uses' : 'use'} the storage "${id}" and ${without.length === 1 ? 'has' : 'have'} no address in "${name}", where it is`
  return [
    mistake(
      'share-out-of-reach',
      place('network'),
      message,
      `add an address in "${name}", or list the nodes that have it under "nodes"`,
    ),
  ]
}

const dnsName = /^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)*[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/i

/** Proxmox VE skips a storage whose server is neither an address nor a DNS name (pve-storage, Plugin.pm verify_server). */
function serverOf(lab: Lab, id: string, storage: Storage): readonly Finding[] {
  return (['nfs', 'cifs', 'pbs'] as const).flatMap((kind) => {
    const server = storage[kind]?.server
    if (server === undefined || isAddress(server) || storage.nfs?.network !== undefined) return []
    const at = servicePlace('proxmox', 'storage', id, kind, 'server')
    if (!dnsName.test(server)) {
      const message = `"${server}" is neither an address nor a DNS name, so Proxmox VE would ignore the storage "${id}"`
      return [mistake('storage-server', at, message, 'write the name or address without a port: nas.example.org')]
    }
    if (kind !== 'nfs' || !Object.hasOwn(lab.hosts, server)) return []
    const message = `${server} is a host of the lab, and without "network" the nodes have to resolve its name`
    const help = `add  network: ${Object.keys(lab.hosts[server]?.addresses ?? {})[0]}`
    return [doubt('share-without-network', at, message, help)]
  })
}

/** pve-storage, Plugin.pm parse_config: any other is replaced when the file is read. */
function local(id: string, { dir, existing, nodes }: Storage): readonly Finding[] {
  if (id !== 'local' || ((dir === '/var/lib/vz' || existing === 'dir') && nodes === undefined)) return []
  const message = 'Proxmox VE uses "local" for the folder /var/lib/vz on all nodes, whatever the lab says'
  return [
    mistake(
      'local-is-fixed',
      servicePlace('proxmox', 'storage', id),
      message,
      'choose another id, or write  dir: /var/lib/vz  and no "nodes"',
    ),
  ]
}

/** Two ids for one place see, and remove, each other's disks. */
function twice(all: readonly (readonly [string, Storage])[]): readonly Finding[] {
  const places = new Map<string, string>()
  return all.flatMap(([id, { dir, btrfs, lvm, lvmthin, zfspool, nfs, cifs, pbs, nodes = ['all nodes'] }]) => {
    const share = nfs === undefined ? undefined : `${nfs.server}:${nfs.export}`
    const store = pbs === undefined ? undefined : `${pbs.server}:${pbs.datastore}/${pbs.namespace ?? ''}`
    const smb = cifs === undefined ? undefined : `//${cifs.server}/${cifs.share}${cifs.subdir ?? ''}`
    const what = dir ?? btrfs ?? lvm ?? lvmthin ?? zfspool ?? share ?? smb ?? store ?? id
    const other = nodes.map((node) => places.get(`${node} ${what}`)).find((each) => each !== undefined)
    for (const node of nodes) places.set(`${node} ${what}`, id)
    if (other === undefined) return []
    const message = `the storages "${other}" and "${id}" are both ${what}, and each would treat the other's files as its own`
    return [
      doubt(
        'storage-twice',
        servicePlace('proxmox', 'storage', id),
        message,
        'keep one of them, and list everything that it stores under "content"',
      ),
    ]
  })
}

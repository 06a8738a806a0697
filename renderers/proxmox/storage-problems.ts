import { doubt, mistake, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { isAddress, subnetOf } from '../shared/network/subnet.ts'
import { unknownNetwork } from '../shared/unknown-name.ts'
import type { Storage } from './definition.ts'
import { proxmoxNodes } from './nodes.ts'
import { addressesOf } from './storage.ts'
import type { ProxmoxService } from './schema.ts'

const kinds = ['dir', 'lvmthin', 'zfspool', 'nfs', 'pbs'] as const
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
  if (storage.shared === undefined || storage.dir !== undefined) return []
  const message = `the storage "${id}" is not a folder, and Proxmox VE knows from its kind whether it is shared`
  return [mistake('shared-by-kind', servicePlace('proxmox', 'storage', id, 'shared'), message, 'remove "shared"')]
}

/** What a kind of storage cannot hold is left out when the file is read (Plugin.pm decode_value). */
function contentOf(id: string, { dir, nfs, pbs, content }: Storage): readonly Finding[] {
  if (dir !== undefined || nfs !== undefined) return []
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
  if (nfs === undefined) return []
  const place = (key: string) => servicePlace('proxmox', 'storage', id, 'nfs', key)
  const network = lab.networks[nfs.network]
  if (network === undefined) return [unknownNetwork(lab, nfs.network, place('network'))]
  const isThere =
    addressesOf(lab, nfs).length > 0 || (isAddress(nfs.server) && subnetOf(nfs.server, network.subnets) !== null)
  if (!isThere) {
    const message = `"${nfs.server}" is not a host with an address in "${nfs.network}", and not an address in its subnets`
    const help = remedyForName(
      nfs.server,
      Object.values(lab.hosts)
        .filter(({ addresses }) => addresses[nfs.network] !== undefined)
        .map(({ name }) => name),
      'host there',
    )
    return [mistake('share-not-in-network', place('server'), message, help)]
  }
  const users = proxmoxNodes(lab).filter(({ name }) => nodes === undefined || nodes.includes(name))
  const without = users.filter(({ addresses }) => addresses[nfs.network] === undefined).map(({ name }) => name)
  if (without.length === 0) return []
  const message = `${without.join(', ')} ${without.length === 1 ? 'uses' : 'use'} the storage "${id}" and ${without.length === 1 ? 'has' : 'have'} no address in "${nfs.network}", where it is`
  return [
    mistake(
      'share-out-of-reach',
      place('network'),
      message,
      `add an address in "${nfs.network}", or list the nodes that have it under "nodes"`,
    ),
  ]
}

/** pve-storage, Plugin.pm parse_config: any other is replaced when the file is read. */
function local(id: string, { dir, nodes }: Storage): readonly Finding[] {
  if (id !== 'local' || (dir === '/var/lib/vz' && nodes === undefined)) return []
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
  return all.flatMap(([id, { dir, lvmthin, zfspool, nfs, pbs, nodes = ['all nodes'] }]) => {
    const share = nfs === undefined ? undefined : `${nfs.server}:${nfs.export}`
    const store = pbs === undefined ? undefined : `${pbs.server}:${pbs.datastore}/${pbs.namespace ?? ''}`
    const what = dir ?? lvmthin ?? zfspool ?? share ?? store ?? id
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

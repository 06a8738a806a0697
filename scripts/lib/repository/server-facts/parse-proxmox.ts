/** Reads a node's storages from /etc/pve/storage.cfg, and its VMIDs from /etc/pve/.vmlist. */
import { parsePveStorageCfg, isStorageOnNode } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import type { ServerProxmoxFacts, ServerStorage } from './facts.ts'
import { asJsonObject, parseUntrustedJson } from './json-values.ts'
import { malformedReportError, serverError } from './server-failures.ts'

/** The installer's storages come first, then other local ones. */
const preferredIds = ['local-zfs', 'local-lvm', 'local-btrfs']
const localTypes = ['zfspool', 'lvmthin', 'btrfs', 'lvm', 'dir']

/** The types whose sections take container disks if they have no `content` line. */
const typesWithRootdirByDefault = ['zfspool', 'lvmthin', 'btrfs', 'dir']

/** Throws a FailureError if /etc/pve could not be read. */
export function parseServerProxmox(
  report: ReadonlyMap<string, string>,
  node: string,
  login: SshEndpoint,
): ServerProxmoxFacts {
  if (!report.has('vmlist')) {
    const next =
      report.get('uid') === '0'
        ? 'run "systemctl status pve-cluster" on the server, and fix what it reports'
        : `log in as root, or add this sudo rule on the server: ${login.user} ALL=(root) NOPASSWD: /bin/sh -s`
    throw serverError('pmxcfs-unavailable', login, `${login.user} cannot read /etc/pve on ${login.address}`, next)
  }
  const vmlist = parseUntrustedJson(report.get('vmlist'))
  const vmids = Object.keys(asJsonObject(asJsonObject(vmlist)['ids']))
  if (vmlist === undefined || !vmids.every((vmid) => /^\d{1,9}$/.test(vmid)))
    throw malformedReportError(login, 'its VMIDs')
  const storages = listStorages(report.get('storage.cfg') ?? '', node)
  return {
    storages,
    containerStorage: chooseStorage(storages, 'rootdir'),
    templateStorage: chooseStorage(storages, 'vztmpl'),
    usedVmids: vmids.map(Number).toSorted((a, b) => a - b),
  }
}

function listStorages(text: string, node: string): readonly ServerStorage[] {
  return [...parsePveStorageCfg(text).values()].flatMap((storage) => {
    const { id, type, get, list } = storage
    const isWellFormed = /^[a-z]+$/.test(type) && /^[A-Za-z][\w.-]*$/.test(id)
    if (!isWellFormed || (get('disable') ?? '0') !== '0' || !isStorageOnNode(storage, node)) return []
    const byDefault = typesWithRootdirByDefault.includes(type) ? ['images', 'rootdir'] : []
    const content = get('content') === undefined ? byDefault : list('content')
    return [{ id, type, content: content.filter((each) => /^[a-z]+$/.test(each) && each !== 'none').toSorted() }]
  })
}

function chooseStorage(storages: readonly ServerStorage[], content: string): string | null {
  const candidates = storages.filter((storage) => storage.content.includes(content))
  const ranked = [
    ...preferredIds.flatMap((id) => candidates.filter((storage) => storage.id === id)),
    ...localTypes.flatMap((type) => candidates.filter((storage) => storage.type === type)),
    ...candidates,
  ]
  return ranked[0]?.id ?? null
}

/** Reads a node's storages from /etc/pve/storage.cfg, and its VMIDs from /etc/pve/.vmlist. */
import type { SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import type { ServerProxmoxFacts, ServerStorage } from './facts.ts'
import { asJsonObject, parseUntrustedJson } from './json-values.ts'
import { malformedReportError, serverError } from './server-failures.ts'

/** Proxmox VE has this storage whenever storage.cfg has no section for it. */
const implicitLocalSection = 'dir: local\n\tcontent backup,images,iso,rootdir,snippets,vztmpl'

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
  const storages = parseStorages(report.get('storage.cfg') ?? '', node)
  return {
    storages,
    containerStorage: chooseStorage(storages, 'rootdir'),
    templateStorage: chooseStorage(storages, 'vztmpl'),
    usedVmids: vmids.map(Number).toSorted((a, b) => a - b),
  }
}

function parseStorages(text: string, node: string): readonly ServerStorage[] {
  const complete = /^dir:[ \t]*local[ \t]*$/m.test(text) ? text : `${text}\n${implicitLocalSection}`
  return complete.split(/^(?=[^\s#])/m).flatMap((section) => {
    const [, type, id] = /^([a-z]+):[ \t]*([A-Za-z][\w.-]*)[ \t]*(?:\n|$)/.exec(section) ?? []
    if (type === undefined || id === undefined) return []
    const options = new Map(
      [...section.matchAll(/^[ \t]+(\S+)[ \t]*(.*)$/gm)].map(([, key, value = '']) => [key, value.trim()]),
    )
    const list = (key: string) => options.get(key)?.split(/[\s,;]+/)
    if ((options.get('disable') ?? '0') !== '0' || list('nodes')?.includes(node) === false) return []
    const content = list('content') ?? (typesWithRootdirByDefault.includes(type) ? ['images', 'rootdir'] : [])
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

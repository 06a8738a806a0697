/** Restores from the nodes' backups what the guests need and the lab does not manage. No file is overwritten. */
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { parseBackupKeyPath, replacedBackupKeyPath } from '../../../../renderers/shared/model/backups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { addMissingNodeFiles, type ArchivedFile } from '../../hosts/client/recovery.ts'
import type { Operation } from '../../hosts/operations/operation.ts'
import { fingerprintBackupKey } from '../../proxmox/backup-keys.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { RestoreContext } from '../../deploy/restore/request.ts'

export interface NodeArchive {
  readonly node: string
  /** The file name. */
  readonly name: string
  readonly files: readonly ArchivedFile[]
}

type NodeFileOperation = Operation<Pick<RestoreContext, 'session'>>

/** Jobs, HA and replication are left out, because they would act on guests that are not back yet. */
const neededPaths = [
  /^\/etc\/pve\/priv\/storage\/[^/]+$/,
  /^\/etc\/pve\/(?:mapping|virtual-guest)\/[^/]+$/,
  /^\/etc\/pve\/quorate\/guests\/\d+\.keys$/,
  /^\/etc\/pve\/(?:firewall\/cluster|nodes\/[^/]+\/host)\.fw$/,
  /^(?!\/etc\/).*\/snippets\/./,
]

/** `archives` are sorted newest first, so the newest version of a cluster-wide file wins. */
export function planNodeFiles(target: LabRendering, archives: readonly NodeArchive[]): readonly NodeFileOperation[] {
  return archives.map(({ node, name, files: all }) => {
    const bundle = target.hosts[node]
    const findManaged = (path: string) => (bundle === undefined ? null : findBundleFile(bundle, path))
    const storageConfig = all.find(({ path }) => path === '/etc/pve/storage.cfg')
    const sections = parsePveSections(storageConfig?.content.toString('latin1') ?? '')
    const storages = sections.filter(({ id }) => findManaged('/etc/pve/storage.cfg')?.entries?.[id] === undefined)
    // The keys of the nodes' own Ceph cluster do not fit a new one.
    const isExternalCephKey = (path: string) =>
      sections.some(({ id, get }) => get('monhost') !== undefined && path.startsWith(`/etc/pve/priv/ceph/${id}.`))
    // The lab's key may be another one.
    const renameReplacedKey = (file: ArchivedFile): ArchivedFile =>
      parseBackupKeyPath(file.path) === undefined || findManaged(file.path) === null
        ? file
        : { ...file, path: replacedBackupKeyPath(fingerprintBackupKey(file.content.toString())) }
    const isNeeded = ({ path }: ArchivedFile) =>
      (neededPaths.some((pattern) => pattern.test(path)) || isExternalCephKey(path)) && findManaged(path) === null
    const files = all.map(renameReplacedKey).filter(isNeeded).map(disableFirewall)
    const items = [...storages.map(({ id }) => `the storage ${id}`), ...files.map(({ path }) => path)].join(', ')
    return {
      kind: 'restore-node-files',
      subject: node,
      title: `restore from ${name}, unless they exist: ${items || 'no files'}`,
      done: `restored files from ${name}`,
      hosts: [node],
      when: 'before-rollout',
      queue: 'node files',
      duration: typicalTime('bookkeeping'),
      async run({ session }) {
        const added = await addMissingNodeFiles(session, node, files, storages)
        return added.length === 0 ? 'nothing-to-do' : { done: `restored from ${name}: ${added.join(', ')}` }
      },
    }
  })
}

/** Rules for the old addresses could lock everyone out, and no rollback timer covers them. */
function disableFirewall(file: ArchivedFile): ArchivedFile {
  if (file.path !== '/etc/pve/firewall/cluster.fw') return file
  const text = file.content.toString('latin1').replaceAll(/^[ \t]*enable:.*/gim, 'enable: 0')
  return { ...file, content: Buffer.from(text, 'latin1') }
}

/**
 * Decides which files of a stopped container vzdump leaves out although it succeeds. Pure. Follows pve-container 6.1.10
 * (VZDump/LXC.pm), pve-storage 9.1.7 (COMMON_TAR_FLAGS) and proxmox-backup 3.2.4 (pxar/create.rs).
 */
import { normalizePath } from '../../../../../renderers/shared/formats/normalize-path.ts'
import type { ParsedGuestConfig } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { isPveTrue } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { quoteShellWord } from '../../../../../renderers/shared/quote-shell-word.ts'
import { listDisks } from '../../restore-command.ts'
import type { FileFinding, VolumeScanRequest } from './scan-volume.ts'

export interface ContainerVolume extends VolumeScanRequest {
  readonly key: string
  readonly mountPoint: string
}

export interface BackupGap {
  /** Completes "the backup would lack". */
  readonly what: string
  readonly next: string
}

const defaultIdMap = ['u 0 100000 65536', 'g 0 100000 65536']

/**
 * vzdump mounts only the volumes that it includes, in the order of their keys, so a bind mount covers nothing. Pending
 * changes count, because the shutdown applies them.
 */
export function listContainerVolumes({ current, values }: ParsedGuestConfig): readonly ContainerVolume[] {
  const ownMap = current.flatMap(({ key, value }) => (key === 'lxc.idmap' ? [value] : []))
  const idMap = ownMap.length === 0 && isPveTrue(values.get('unprivileged') ?? '0') ? defaultIdMap : ownMap

  const position = (key: string) => Number(/\d+$/.exec(key)?.[0] ?? -1)
  const mounts = listDisks([...values].map(([key, value]) => ({ key, value, line: '' })))
    .filter(({ isInBackup }) => isInBackup)
    .map(({ key, source, properties }) => ({ key, source, mountPoint: normalizePath(properties.get('mp') ?? '/') }))
    .toSorted((a, b) => position(a.key) - position(b.key))

  return mounts.map((mount, index) => {
    const covered = mounts
      .slice(index + 1)
      .flatMap((later) => findCoveredPath(mount.mountPoint, later.mountPoint) ?? [])
    return { ...mount, idMap, covered }
  })
}

/** Returns a path on the earlier volume. */
function findCoveredPath(earlier: string, later: string): string | null {
  const isWithin = (path: string, folder: string) => folder === '/' || `${path}/`.startsWith(`${folder}/`)
  if (isWithin(earlier, later)) return '/'
  return isWithin(later, earlier) ? normalizePath(later.slice(earlier.length)) : null
}

export interface ContainerBackup {
  readonly node: string
  readonly vmid: number
  /** Whether it goes to Proxmox Backup Server. Otherwise it is a tar archive. */
  readonly isOnServer: boolean
}

/** Returns null if the backup has the file, or loses nothing that matters. */
export function describeOmission(
  backup: ContainerBackup,
  volume: ContainerVolume,
  finding: FileFinding,
): BackupGap | null {
  const { node, vmid, isOnServer } = backup
  const { kind, detail } = finding
  const inContainer = (path: string) => normalizePath(`${volume.mountPoint}/${path}`)
  const path = inContainer(finding.path)
  const root = `/var/lib/lxc/${vmid}/rootfs`
  const onNode = (action: string) =>
    `stop the container, run "pct mount ${vmid}" on ${node}, ${action}, and run "pct unmount ${vmid}"`

  switch (kind) {
    case 'covered': {
      const uncover = `umount -R ${quoteShellWord(root + inContainer(detail))}`
      const what = `the files of ${volume.key} that another volume covers (such as ${path})`
      return { what, next: onNode(`uncover the files with "${uncover}", move or delete them`) }
    }
    case 'other-file-system':
      return {
        what: `the files of a nested dataset or subvolume (such as ${path})`,
        next: 'move those files to an ordinary folder',
      }
    case 'lost+found':
      return {
        what: `the files in folders named lost+found (such as ${path})`,
        next: onNode(`empty those folders below ${root}`),
      }
    case 'unreadable':
      return {
        what: `the files that the container's root cannot read (such as ${path})`,
        next: onNode(`give those files below ${root} an owner and a group of the container`),
      }
    case 'pxarexclude':
      return isOnServer ? { what: `the files that ${path} excludes`, next: 'delete every .pxarexclude file' } : null
    case 'attribute':
      if (isAttributeKept(detail, backup, volume) || dispensableAttributes.test(detail)) return null
      return {
        what: `the extended attribute ${detail} (on ${path})`,
        next: 'save such attributes in a file with "getfattr -R -h -d -m -", and remove them with "setfattr -h -x"',
      }
  }
}

/** The labels of a kernel's security modules, and what a file system derives or regenerates by itself. */
const dispensableAttributes =
  /^(?:security\.(?:selinux|apparmor|ima|evm|SMACK64\w*)|trusted\.SGI_ACL_\w+|trusted\.overlay\.(?:impure|origin|uuid)|btrfs\.\w+)$/

/** Only the node's root sees the namespace "trusted". */
function isAttributeKept(name: string, { isOnServer }: ContainerBackup, { idMap }: ContainerVolume): boolean {
  if (/^(?:user\.|security\.capability$|system\.posix_acl_)/.test(name)) return true
  return isOnServer && (name === 'security.NTACL' || (name.startsWith('trusted.') && idMap.length === 0))
}

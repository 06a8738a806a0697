/**
 * Finds the snapshots that are deleted with a volume although the guest's configuration does not list them. What a
 * storage deletes is in its `free_image` (pve-storage 9.1.7).
 */
import { isIPv6 } from 'node:net'
import type { GuestConfigVolume } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { quoteShellWord } from '../../../../../renderers/shared/quote-shell-word.ts'
import { queryOrFail } from '../../../hosts/command-runner.ts'
import { parseJson, type PveQueryRunner } from '../../pvesh.ts'
import type { StorageConfig } from '../../storages.ts'
import qcow2Script from './inspect-qcow2.sh'
import type { BackupGap } from './omitted-files.ts'

interface StoredVolume {
  readonly node: string
  /** The volume ID. */
  readonly source: string
  /** Without its storage, its folder and the template of a linked clone. */
  readonly name: string
  readonly storage: PveSection
  /** Returns the output of a command on the node. */
  readonly query: (argv: readonly string[]) => Promise<string>
}

interface Dependent extends BackupGap {
  /** Its name as a snapshot of the guest. Absent if Proxmox VE cannot have created it. */
  readonly snapshot?: string | undefined
}

type DependentFinder = (volume: StoredVolume) => Promise<readonly Dependent[]>

const findersByStorageType = new Map<string, DependentFinder>([
  ['zfspool', findZfsDescendants],
  ['zfs', findZfsDescendants],
  ['rbd', findRbdSnapshots],
  ['lvm', findLvmSnapshots],
  ['lvmthin', findLvmSnapshots],
  ['btrfs', findBtrfsSnapshots],
])

/** Those of replication, templates, migrations and running backups, and of quorate's rescue. They hold no history. */
const temporarySnapshot = /^(?:__replicate_.*|__base__|__migration__|vzdump|quorate-boot-\d+)$/

/** `knownSnapshots` are those of the guest's configuration. Throws a FailureError if the node cannot tell. */
export async function findDependentSnapshots(
  commands: PveQueryRunner,
  node: string,
  volumes: readonly GuestConfigVolume[],
  storages: StorageConfig,
  knownSnapshots: readonly string[],
): Promise<readonly BackupGap[]> {
  const found: Dependent[] = []
  for (const { source, storage: id = '' } of volumes) {
    const storage = storages.get(id)
    if (storage === undefined) continue

    const query = (argv: readonly string[]) => queryOrFail(commands, node, argv, `listing the snapshots of ${source}`)
    const volume = { node, source, name: source.replace(/^.*[:/]/, ''), storage, query }
    found.push(...((await findersByStorageType.get(storage.type)?.(volume)) ?? []))
    if (source.endsWith('.qcow2')) found.push(...(await findQcow2Snapshots(volume)))
  }

  const isAccountedFor = (snapshot: string) => temporarySnapshot.test(snapshot) || knownSnapshots.includes(snapshot)
  return found.filter(({ snapshot }) => snapshot === undefined || !isAccountedFor(snapshot))
}

/** The dataset is destroyed recursively. The type "zfs" is ZFS over iSCSI, whose server the node manages through SSH. */
async function findZfsDescendants({ node, name, storage, query }: StoredVolume): Promise<readonly Dependent[]> {
  const server = storage.type === 'zfs' ? storage.value('portal') : undefined
  const ssh = ['ssh', '-o', 'BatchMode=yes', '-i', `/etc/pve/priv/zfs/${server}_id_rsa`, `root@${server}`]
  const dataset = `${storage.value('pool')}/${name}`
  const list = ['zfs', 'list', '-H', '-o', 'name', '-t', 'all', '-r', dataset]
  const listed = splitLines(await query(server === undefined ? list : [...ssh, ...list]))

  const next = `on ${server ?? node}, save what you need with "zfs send", delete it with "zfs destroy", and keep any snapshot tool away from those volumes`
  return listed.flatMap((each) => {
    const [parent, snapshot] = each.split('@')
    const isBookmark = each.includes('#')
    if (each === dataset || isBookmark) return []
    if (snapshot === undefined) return { what: `the ZFS dataset ${each}`, next }
    return parent === dataset ? { what: `the ZFS snapshot ${each}`, next, snapshot } : []
  })
}

/** All snapshots are purged, even protected ones. */
async function findRbdSnapshots(volume: StoredVolume): Promise<readonly Dependent[]> {
  const { node, source, name, query } = volume
  const rbd = await buildRbdCommand(volume)
  const snapshots = parseJson(node, await query([...rbd, 'snap', 'ls', name, '--format', 'json']))

  const command = rbd.map(quoteShellWord).join(' ')
  const next = `on ${node}, save what you need with "${command} export ${name}@SNAPSHOT FILE", and delete it with "${command} snap rm ${name}@SNAPSHOT", after "snap unprotect" if it is protected`
  return (snapshots as readonly { name: string }[]).map(({ name: snapshot }) => ({
    what: `the RBD snapshot ${source}@${snapshot}`,
    next,
    snapshot,
  }))
}

const existingFilesScript = 'for file; do [ ! -e "${QUORATE_ROOT-}$file" ] || echo "$file"; done'

/** Connects as Proxmox VE does (CephConfig.pm, ceph_connect_option). */
async function buildRbdCommand({ storage, query }: StoredVolume): Promise<readonly string[]> {
  const monitors = storage.list('monhost').map((host) => (isIPv6(host) ? `[${host}]` : host))
  const config = monitors.length === 0 ? '/etc/pve/ceph.conf' : `/etc/pve/priv/ceph/${storage.id}.conf`
  const keyring = `/etc/pve/priv/ceph/${storage.id}.keyring`
  const existing = splitLines(await query(['sh', '-c', existingFilesScript, 'sh', config, keyring]))

  const options = {
    '-p': storage.value('pool') || 'rbd',
    '--namespace': storage.value('namespace'),
    '-c': existing.includes(config) ? config : '',
    '-m': monitors.join(','),
    '--auth_supported': existing.includes(keyring) ? 'cephx' : 'none',
    '-n': `client.${storage.value('username') || 'admin'}`,
    '--keyring': existing.includes(keyring) ? keyring : '',
  }
  return ['rbd', ...Object.entries(options).flatMap((option) => (option[1] === '' ? [] : option))]
}

/**
 * "lvremove -f" also removes the snapshots that need their origin, which are all but the thin ones in the origin's pool.
 * On LVM-thin, Proxmox VE first removes every volume that has the name of one of its own snapshots.
 */
async function findLvmSnapshots({ node, name, storage, query }: StoredVolume): Promise<readonly Dependent[]> {
  const group = storage.value('vgname')
  const list = ['lvm', 'lvs', '--noheadings', '--separator', ':', '-o', 'lv_name,lv_attr,origin,pool_lv', group]
  const rows = splitLines(await query(list)).map((line) => line.trim().split(':'))
  const ownPool = rows.find(([each]) => each === name)?.[3]
  const prefix = `snap_${name}_`

  const next = `on ${node}, activate it with "lvchange -ay -K ${group}/SNAPSHOT", copy what you need from /dev/${group}/SNAPSHOT, and delete it with "lvremove ${group}/SNAPSHOT"`
  return rows.flatMap(([each = '', attributes = '', origin, pool]) => {
    const gap = { what: `the LVM snapshot ${group}/${each}`, next }
    if (storage.type === 'lvmthin' && each.startsWith(prefix)) return { ...gap, snapshot: each.slice(prefix.length) }
    const isIndependent = attributes.startsWith('V') && pool === ownPool
    return origin === name && !isIndependent ? gap : []
  })
}

const btrfsScript =
  'path=$(pvesm path "$1") || exit; for each in "${path%/disk.raw}"@*; do [ ! -d "$each" ] || echo "$each"; done'

/** Only the subvolumes "VOLUME@NAME" beside the volume are deleted. A snapshot in any other place stays. */
async function findBtrfsSnapshots({ node, source, query }: StoredVolume): Promise<readonly Dependent[]> {
  const paths = splitLines(await query(['sh', '-c', btrfsScript, 'sh', source]))

  const next = `on ${node}, rename it to a name without "@" with "mv", or delete it with "btrfs subvolume delete"`
  return paths.map((path) => ({ what: `the Btrfs snapshot ${path}`, next, snapshot: /@([^/]*)$/.exec(path)?.[1] }))
}

/** They are inside the image, on whatever storage it is. */
async function findQcow2Snapshots({ node, source, storage, query }: StoredVolume): Promise<readonly Dependent[]> {
  const image = parseJson(node, await query(['sh', '-c', qcow2Script.text, 'sh', source]))
  const { filename, snapshots = [] } = image as { filename: string; snapshots?: readonly { name: string }[] }

  const file = quoteShellWord(filename)
  const activate = storage.type === 'lvm' ? `activate its disk with "lvchange -ay ${file}", ` : ''
  const next = `on ${node}, shut the VM down, ${activate}save what you need with "qemu-img convert -O qcow2 -l snapshot.name=SNAPSHOT ${file} FILE", and delete it with "qemu-img snapshot -d SNAPSHOT ${file}"`
  return snapshots.map(({ name }) => ({
    what: `the qcow2 snapshot ${JSON.stringify(name)} of ${source}`,
    next,
    snapshot: name,
  }))
}

function splitLines(text: string): readonly string[] {
  return text.split('\n').filter((line) => line !== '')
}

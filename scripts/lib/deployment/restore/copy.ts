/** A guest's copy, from its restore to its removal: the only guest that quorate ever destroys. */
import { FailureError } from '../../failure.ts'
import { bandwidthLimit, type LiveGuest } from '../cluster/api.ts'
import { printed, type Commands } from '../host/commands.ts'
import { configIn, reachingOut, type Config } from './copy-config.ts'
import type { Backup } from './find-backup.ts'

export interface Copy extends Pick<LiveGuest, 'node' | 'type' | 'vmid'> {
  /** A tag that no other run gives. */
  readonly mark: string
}

export const markPrefix = 'quorate-restore-test-'

export function toolOf({ type }: Pick<LiveGuest, 'type'>): string {
  return type === 'lxc' ? 'pct' : 'qm'
}

/**
 * Without --force, so a number that somebody has taken meanwhile is refused. Of a container: --unique would discard the cards that are given here, and without
 * --rootfs its bind mounts would be restored into the original's folders (pve-container 6.1.10, API2/LXC.pm).
 */
export async function restore(commands: Commands, copy: Copy, backup: Backup): Promise<void> {
  const { node, type, vmid, mark } = copy
  const { volume, storage, diskGiB, config } = backup
  const cards = config
    .filter(([key]) => /^net\d+$/.test(key))
    .flatMap(([key, value]) => {
      const card = type === 'lxc' ? `name=eth${key.slice(3)}` : 'virtio'
      return [`--${key}`, [card, ...(/bridge=[^,]+/.exec(value) ?? []), 'link_down=1'].join(',')]
    })
  const call =
    type === 'lxc'
      ? ['pct', 'restore', String(vmid), volume, '--rootfs', `${storage}:${diskGiB}`]
      : ['qm', 'create', String(vmid), '--archive', volume, '--storage', storage, '--unique', '1']
  const words = [
    ...call,
    ...cards,
    '--onboot',
    '0',
    '--protection',
    '0',
    '--tags',
    mark,
    ...(await bandwidthLimit(commands, node)),
  ]
  const answer = await commands.run(node, words)
  if (answer.exit !== 0 && !answer.stdout.includes(`${vmid} already exists`)) await removeEmpty(commands, copy)
  printed(node, `the restore of ${volume}`, answer)
}

/** A failed restore of a VM leaves a configuration file that is empty or has only "memory: 128", and so lacks this run's mark (qemu-server 9.2.6). It names no disk. */
async function removeEmpty(commands: Commands, copy: Copy): Promise<void> {
  const { exit, stdout } = await commands.ask(copy.node, ['cat', fileOf(copy)])
  if (exit !== 0 || configIn(stdout).some(([key, value]) => key !== 'lock' && `${key}: ${value}` !== 'memory: 128'))
    return
  await commands.run(copy.node, ['rm', '-f', fileOf(copy)])
}

/** Raw lines of LXC can be taken out by no command of Proxmox VE. $1: the file; $2: the lines that go, as a pattern. */
const dropLines = String.raw`sed -E -e '/^\[/,$d' -e "/$2/d" "$1" >"$1.tmp.quorate" && mv "$1.tmp.quorate" "$1"`

/** It starts only once its file was read again, and has nothing left by which it could reach the node or a network. */
export async function startAlone(commands: Commands, copy: Copy): Promise<void> {
  const { node, vmid } = copy
  const config = configIn(await markedFile(commands, copy))
  await deleteCloudInitDrive(commands, copy, config)
  const keys = reachingOut(config, vmid)
  const pattern = `^[[:space:]]*(${['parent', ...keys].join('|').replaceAll('.', '[.]')})[[:space:]]*[:=]`
  printed(node, 'isolating the copy', await commands.run(node, ['sh', '-c', dropLines, 'sh', fileOf(copy), pattern]))
  const left = reachingOut(configIn(await markedFile(commands, copy)), vmid)
  if (left.length > 0) throw stopped(copy, `the copy still has ${left.join(', ')}`, 'it was not started')
  printed(node, 'the start of the copy', await commands.run(node, [toolOf(copy), 'start', String(vmid)]))
}

/** By qm, which also frees the volume. Otherwise it would outlast the restored VM, and the next restore with this VMID would fail. */
async function deleteCloudInitDrive(commands: Commands, { node, vmid }: Copy, config: Config): Promise<void> {
  const [drive] =
    config.find(([key, value]) => /^(ide|sata|scsi)\d+$/.test(key) && value.includes(`vm-${vmid}-cloudinit`)) ?? []
  if (drive === undefined) return
  const words = ['qm', 'set', String(vmid), '--delete', drive]
  printed(node, words.join(' '), await commands.run(node, words))
}

export async function remove(commands: Commands, copy: Copy): Promise<void> {
  const { node, vmid } = copy
  // After a failed restore there is nothing left.
  if ((await commands.ask(node, ['test', '-e', fileOf(copy)])).exit === 1) return
  await markedFile(commands, copy)
  // It fails for one that does not run; one that still does is not destroyed.
  await commands.run(node, [toolOf(copy), 'stop', String(vmid)])
  const words = [toolOf(copy), 'destroy', String(vmid)]
  printed(node, words.join(' '), await commands.run(node, words))
}

async function markedFile(commands: Commands, copy: Copy): Promise<string> {
  const text = printed(copy.node, 'reading the copy', await commands.ask(copy.node, ['cat', fileOf(copy)]))
  if (configIn(text).some(([key, value]) => key === 'tags' && value === copy.mark)) return text
  throw stopped(copy, `guest ${copy.vmid} does not have the mark of this run`, 'it is left as it is')
}

function fileOf({ node, type, vmid }: Copy): string {
  return `/etc/pve/nodes/${node}/${type === 'lxc' ? 'lxc' : 'qemu-server'}/${vmid}.conf`
}

function stopped(copy: Copy, what: string, now: string): FailureError {
  return new FailureError(
    {
      code: 'restore-unsafe',
      what,
      where: copy.node,
      now,
      next: `see who else is at work on guest ${copy.vmid}, and run again`,
    },
    4,
  )
}

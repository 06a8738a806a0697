/** The rules for what keeps a guest from being destroyed. A run has their facts from the nodes, and a review from the lab. Pure. */
import type { Group } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isPveTrue } from '../../../../renderers/shared/formats/parse-property-string.ts'
import { findServerAddress, isServerAmong } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { longJobHours } from '../../bundle/timeout-factors.ts'
import { refused, type FailureError } from '../../failure.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { BackupGap } from '../../proxmox/guests/backup/omitted-files.ts'
import type { ReplacedGuest } from '../../proxmox/guests/identity.ts'
import { listDisks } from '../../proxmox/restore-command.ts'
import type { StorageConfig } from '../../proxmox/storages.ts'
import { parseDefaultLimit } from '../../proxmox/transfer-limit.ts'
import { listOwnVolumes, type DoomedGuest, type Obstacle } from './doomed-guest.ts'

export const includeOrDelete = 'include that in the backups or delete it'

export function cannotDestroyError(name: string, obstacles: readonly Obstacle[]): FailureError {
  return refused('guest-not-destroyable', name, {
    what: `${name} cannot be destroyed, because ${obstacles.map(({ what }) => what).join(', and ')}`,
    next: `${obstacles.map(({ next }) => next).join('; ')}; to keep ${name}, remove "destroy" from guests/${name}.yaml`,
  })
}

export function findProtection({ tool, vmid, node, config }: DoomedGuest): readonly Obstacle[] {
  if (!isPveTrue(config.values.get('protection') ?? '0')) return []
  const next = `first deploy it with  options: { protection: false }  under "create" or, if the lab does not set that, run "${tool} set ${vmid} --protection 0" on ${node}`
  return [{ what: 'it is protected in Proxmox VE', next }]
}

export function findServedStorages(guest: DoomedGuest, names: readonly string[], storages: StorageConfig): Obstacle[] {
  const served = [...storages.values()].filter((storage) => isServerAmong(names, findServerAddress(storage)))
  return served.map(({ id }) => ({
    what: `it serves the storage "${id}"`,
    next: `remove the storage "${id}" in an earlier deployment, or give it another server than ${guest.name}`,
  }))
}

export function otherGuestError(
  name: string,
  vmid: number,
  other: Pick<ReplacedGuest['other'], 'name' | 'node'>,
): FailureError {
  const what = `VMID ${vmid} belongs to ${other.name === null ? 'an unnamed guest' : `"${other.name}"`} on ${other.node}`
  const next = `check "vmid" and "type" or, if ${name} is gone, delete guests/${name}.yaml`
  return cannotDestroyError(name, [{ what, next }])
}

/** `names` has the guest's names and addresses, and `corosync` is the text of corosync.conf. */
export function findVotes(
  name: string,
  names: readonly string[],
  groups: readonly Group[],
  corosync: string,
): Obstacle[] {
  const voting = groups.filter(({ kind, members }) => kind === 'quorum' && members.some(({ host }) => host === name))
  const ids = unique(voting.map(({ id }) => id))

  const servers = [...corosync.matchAll(/\b(?:host|ring\d_addr):\s*(\S+)/g)].map(([, server = '']) => server)
  if (servers.some((server) => isServerAmong(names, server.toLowerCase()))) ids.push('the cluster')

  return ids.map((id) => ({ what: `it votes in ${id}`, next: `take it out of ${id} in an earlier deployment` }))
}

export function formatWaiver({ name }: DoomedGuest): string {
  return `write  finalBackup: false  to destroy ${name} without any backup`
}

export function describeGaps(guest: DoomedGuest, gaps: readonly BackupGap[]): readonly Obstacle[] {
  if (gaps.length === 0) return []
  const missing = formatTruncatedList(
    gaps.map(({ what }) => what),
    6,
  )
  const remedies = unique(gaps.map(({ next }) => next)).join('; ')
  return [{ what: `its final backup would lack ${missing}`, next: `${remedies}, or ${formatWaiver(guest)}` }]
}

/** A volume may be excluded from backups, unused, or only part of a pending change. */
export function listConfiguredGaps(guest: DoomedGuest): readonly BackupGap[] {
  const { current, snapshots, values } = guest.config
  const included = listDisks(current).filter(({ isInBackup }) => isInBackup)
  const volumes = listOwnVolumes(guest).filter(({ source }) => !included.some((disk) => disk.source === source))

  const others = [
    ...[...snapshots.keys()].map((snapshot) => `the snapshot "${snapshot}"`),
    ...(values.has('vmstate') ? ['the memory of the hibernated VM'] : []),
  ]
  return [...volumes.map(describeOmittedVolume), ...others.map((what) => ({ what, next: includeOrDelete }))]
}

/** The file of a guest with "destroy" changes nothing on it. A container's new backup flag applies at its next start. */
function describeOmittedVolume({ key, source, properties }: ReturnType<typeof listOwnVolumes>[number]): BackupGap {
  const folder = properties.get('mp')
  const what = `${key}${folder === undefined ? '' : ` at ${folder}`} (${source})`
  if (key.startsWith('unused')) return { what, next: includeOrDelete }

  const reboot = folder === undefined ? '' : ', and reboot the container'
  return {
    what,
    next: `${includeOrDelete} (for a disk of the lab, first deploy  backup: true  without "destroy"${reboot})`,
  }
}

/** QEMU counts the blocks that were never written, too (block/block-copy.c). */
export function sumDiskSizes({ config }: DoomedGuest): number {
  const included = listDisks(config.current).filter(({ isInBackup }) => isInBackup)
  return included.reduce((sum, { sizeBytes }) => sum + (sizeBytes || 0), 0)
}

/** In KiB/s. Undefined if the lab sets none. */
export function findLabTransferLimit({ hosts }: LabRendering, node: string): number | undefined {
  return parseDefaultLimit(findBundleFile(hosts[node], '/etc/pve/datacenter.cfg')?.entries?.['bwlimit'] ?? '')
}

interface BackupTransfer extends Pick<DoomedGuest, 'tool'> {
  readonly bytes: number
  readonly isOnServer: boolean
  readonly kibPerSecond: number
  readonly timeoutFactor: number
  /** What the run's time limit leaves. */
  readonly runMinutes: number
}

/** Every attempt makes a new backup, so one that outlasts the run would never be of use. */
export function findLackOfTime(transfer: BackupTransfer): readonly Obstacle[] {
  const { tool, bytes, isOnServer, kibPerSecond, timeoutFactor, runMinutes } = transfer
  // A backup on a server is read back by another command. vzdump does not limit the upload of a container to it.
  const transfers = isOnServer && tool === 'qm' ? 2 : 1
  const transferMinutes = Math.floor(bytes / 1024 / kibPerSecond / 60)
  const taskMinutes = longJobHours * 60 * timeoutFactor
  if (transferMinutes <= taskMinutes && transfers * transferMinutes <= runMinutes) return []

  const isTaskLimit = transferMinutes > taskMinutes
  const neededMinutes = isTaskLimit ? transferMinutes : transfers * transferMinutes
  const subject = isOnServer && !isTaskLimit ? 'making its final backup and reading it back' : 'its final backup'
  const duration = `${neededMinutes} minutes for ${formatGibibytes(bytes)} at ${formatGibibytes(kibPerSecond * 1024)}/s`
  const limit = isTaskLimit ? `a command may take ${taskMinutes}` : `the run's time limit leaves ${runMinutes}`
  const raise = 'raise "bandwidth" under "datacenter" in services/proxmox.yaml'
  const next = isTaskLimit ? raise : `${raise}, or deploy from a workstation, without --time-limit`
  return [{ what: `${subject} would need ${duration}, but ${limit}`, next }]
}

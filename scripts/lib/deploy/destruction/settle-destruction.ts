/** Ends a destruction that has failed or was killed. A guest that is whole stays, and the rest of any other one goes. */
import { parseGuestConfig, type ParsedGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { reportWarningsOnce, type LockedRun } from '../../engine/run.ts'
import { refused } from '../../failure.ts'
import { writeDestructionRecord, type DestructionRecord } from '../../hosts/client/destructions.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { kindOf, pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { findClusterGuest } from '../../proxmox/guests.ts'
import { isStartedByHa, restoreGuestReferences } from '../../proxmox/guests/guest-references.ts'
import { destroyAndRecord, disarmStartTimer, recordAsDestroyed } from '../../proxmox/guests/remove-guest.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { formatProtectCommand } from '../../proxmox/restore-command.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { listOwnVolumes } from './doomed-guest.ts'
import { listExistingVolumes, warnAboutLeftVolumes } from './left-volumes.ts'

export interface PresentGuest {
  readonly node: string
  readonly vmid: number
  readonly tool: 'pct' | 'qm'
  readonly config: ParsedGuestConfig
}

export interface UnfinishedDestruction {
  /** Any node of the guest's cluster. */
  readonly node: string
  readonly vmid: number
  readonly record: DestructionRecord
}

/** `node` is any node of the cluster. Null if no guest has the VMID. */
export async function findGuestNow(commands: PveQueryRunner, node: string, vmid: number): Promise<PresentGuest | null> {
  const guest = await findClusterGuest(commands, node, vmid)
  if (guest === undefined) return null

  const path = pmxcfsGuestPath(guest)
  const text = (await readPmxcfsFiles(commands, node, [path])).get(path)
  return text === undefined
    ? null
    : { node: guest.node, vmid, tool: kindOf(guest).tool, config: parseGuestConfig(text) }
}

/** Returns the new record, whose state is "destroyed" or "returned". */
export async function settleDestruction(run: LockedRun, unfinished: UnfinishedDestruction): Promise<DestructionRecord> {
  const found = await findRemains(run.commands, unfinished)
  return found.kind === 'whole'
    ? await callOff(run, found.guest, unfinished)
    : await clearRemains(run, found, unfinished)
}

/** "gone" also covers a VMID that another guest has taken. */
export type GuestRemains =
  { readonly kind: 'gone' } | { readonly kind: 'whole' | 'partial'; readonly guest: PresentGuest }

export async function findRemains(commands: PveQueryRunner, unfinished: UnfinishedDestruction): Promise<GuestRemains> {
  const { node, vmid, record } = unfinished
  const guest = await findGuestNow(commands, node, vmid)
  if (guest?.tool !== record.tool) return { kind: 'gone' }

  // Proxmox VE deletes the volumes, then replaces the configuration with this lock, and then removes the file.
  const { values } = guest.config
  const isRemoving = record.state === 'removing'
  if (isRemoving && values.get('lock') === 'destroyed') return { kind: 'partial', guest }
  if (values.get(kindOf(guest).nameKey) !== record.pveName) return { kind: 'gone' }
  return { kind: isRemoving && (await lacksVolume(commands, guest)) ? 'partial' : 'whole', guest }
}

/** Throws a FailureError for an offline storage, which may list no volumes although it has them. */
async function lacksVolume(commands: PveQueryRunner, guest: PresentGuest): Promise<boolean> {
  const { node, vmid } = guest
  if (!isStopped(await queryGuestPower(commands, guest))) return false

  const volumes = listOwnVolumes(guest)
  const storages = await listNodeStorages(commands, node)
  for (const storage of unique(volumes.flatMap((volume) => volume.storage ?? []))) {
    if (!storages.some(({ id, isActive }) => id === storage && isActive)) {
      const what = `"${storage}" is offline on ${node}, so quorate cannot tell whether guest ${vmid} still has its disks`
      throw refused('storage-unavailable', node, { what, next: 'bring the storage online, and deploy again' })
    }
  }
  return (await listExistingVolumes(commands, guest)).length < volumes.length
}

/** Removes what is left of a guest that cannot run any more, and records the result. */
export async function clearRemains(
  run: LockedRun,
  remains: GuestRemains,
  unfinished: UnfinishedDestruction,
): Promise<DestructionRecord> {
  const { record } = unfinished
  // Someone else has removed the guest, so no backup is known to have its last data.
  if (record.state === 'stopping') return await recordAsCalledOff(run, unfinished)

  if (remains.kind === 'gone') await recordAsDestroyed(run.commands, unfinished, record)
  else {
    const { guest } = remains
    if (guest.config.values.get('lock') === 'destroyed') await new Cluster(run, guest.node).unlock(guest)
    await destroyAndRecord(run.commands, guest, record)
    await warnAboutLeftVolumes(run, record.name, guest)
  }
  return { ...record, state: 'destroyed' }
}

async function callOff(run: LockedRun, guest: PresentGuest, unfinished: UnfinishedDestruction) {
  const { commands } = run
  const { name, wasRunning, backup, references = {} } = unfinished.record
  const cluster = new Cluster(run, guest.node)
  await disarmStartTimer(commands, guest)

  if (wasRunning === true && isStopped(await queryGuestPower(commands, guest))) {
    run.report({ kind: 'guest', host: name, detail: 'starting again, because it is not destroyed' })
    await cluster.start(guest, `starting ${name}`)
  }

  reportWarningsOnce(run, await restoreGuestReferences(run, guest, references))
  if (isStartedByHa(references)) await cluster.setHaState(guest.vmid, 'started', { isRestore: true })
  if (backup !== undefined) await releaseBackup(run, guest.node, backup)
  return await recordAsCalledOff(run, unfinished)
}

async function recordAsCalledOff({ session }: LockedRun, { node, vmid, record }: UnfinishedDestruction) {
  const { backup: _backup, references: _references, ...rest } = record
  const ended: DestructionRecord = { ...rest, state: 'returned' }
  await writeDestructionRecord(session, node, vmid, ended)
  return ended
}

/** Turns the backup of an attempt that did not finish into an ordinary one. It may never have been protected. */
export async function releaseBackup({ commands }: LockedRun, node: string, volume: string): Promise<void> {
  await commands.run(node, formatProtectCommand(node, volume.split(':')[0]!, volume, { isProtected: false }))
}

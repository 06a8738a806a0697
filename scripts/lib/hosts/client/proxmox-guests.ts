/** Creates and stops guests on a Proxmox VE node, and keeps records of them. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { GuestFileDownload } from '../../../../renderers/shared/model/guest-source-plan.ts'
import { callVerb, scriptUploadLine, encodeBase64 } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'

export type GuestCreationRecord = VerbReply<'made'>['guest'][number]

/** Starts to create and boot the guest on its node, in a systemd unit that outlives the connection. */
export async function startGuestCreation(session: Session, name: string, guest: GuestCreationPlan): Promise<void> {
  const { node, vmid, tool, template, commands, settings, download, clone, storage = '' } = guest
  const input = [scriptUploadLine(session, node), ['tool', tool]]
  if (guest.unmanaged === true || guest.installer !== undefined) input.push(['unmanaged'])
  if (guest.keyUser !== undefined) input.push(['user', guest.keyUser])
  if (download !== undefined) input.push(formatDownloadLine(download))
  if (clone !== undefined)
    input.push(['source', String(clone.source), String(clone.privileged ?? clone.bootDisk ?? '-')])
  input.push(['name', name])
  if (clone !== undefined) {
    const drive = clone.cloudInitSlots === undefined ? '-' : [storage, ...clone.cloudInitSlots].join(' ')
    input.push(['clone', String(clone.source), storage])
    input.push(['configure', drive, ...Object.entries(clone.options).map((option) => option.join('='))])
  }
  if (template !== null) input.push(['template', template.name, template.storage])
  for (const command of commands) input.push(['run', ...command])
  if (guest.idMap !== undefined) input.push(['idmap', ...guest.idMap])
  if (settings !== undefined) input.push(['set', ...settings])
  await callVerb(session, node, 'make', { args: [vmid], input, timeoutMs: 60_000 })
}

function formatDownloadLine({ content, storage, algorithm, checksum, url, diskGiB = 0 }: GuestFileDownload) {
  return ['download', content, storage, algorithm, checksum, url, String(diskGiB)]
}

/** Files of `known` VMs are written only if the VM refers to its file and the node lacks it. Returns whether any was. */
export async function writeVendorFiles(
  session: Session,
  node: string,
  kind: 'new' | 'known',
  files: readonly { readonly vmid: number; readonly volume: string; readonly text: string }[],
): Promise<boolean> {
  const input = files.map(({ vmid, volume, text }) => [kind, String(vmid), volume, encodeBase64(text)])
  const { written } = await callVerb(session, node, 'vendor', { input, timeoutMs: 30_000 * (files.length + 1) })
  return written.length > 0
}

/**
 * After a failed creation, `guest` says how much of the guest exists. `guest` is undefined if /etc/pve is not mounted.
 */
export async function queryGuestCreation(
  session: Session,
  { node, vmid }: Pick<GuestCreationPlan, 'node' | 'vmid'>,
): Promise<VerbReply<'made'>['making'] & { readonly guest: GuestCreationRecord | undefined }> {
  const { making, guest } = await callVerb(session, node, 'made', { args: [vmid], timeoutMs: 30_000 })
  return { ...making, guest: guest[0] }
}

/** Records guests as created, so that no deployment recreates one that has been deleted. */
export async function markGuestsAsCreated(
  session: Session,
  node: string,
  guests: readonly (readonly [vmid: number, name: string])[],
): Promise<void> {
  const input = guests.map(([vmid, name]) => ['seen', String(vmid), name])
  await callVerb(session, node, 'seen', { input, timeoutMs: 60_000 })
}

/** Records that guests have left the lab, so that they do not count as lost once they are destroyed. */
export async function markGuestsAsReleased(
  session: Session,
  node: string,
  guests: readonly (readonly [vmid: number, name: string])[],
): Promise<void> {
  const input = guests.map(([vmid, name]) => ['released', String(vmid), name])
  await callVerb(session, node, 'seen', { input, timeoutMs: 60_000 })
}

/** Lets the next run continue the creation, with the settings that the lab has by then. */
export async function markCreationAsUnfinished(session: Session, name: string, plan: GuestCreationPlan): Promise<void> {
  const input = [['unfinished', String(plan.vmid), name]]
  await callVerb(session, plan.node, 'seen', { input, timeoutMs: 60_000 })
}

/** A migration or rename that a run has begun. It stays recorded until a deployment is complete. */
export interface StartedRelocation {
  readonly vmid: number
  readonly isMove: boolean
  /** The names that runs have given the guest, or were about to. */
  readonly names: readonly string[]
  /** The slot of a VM's cloud-init drive, if a run has ejected it for the migration, or was about to. */
  readonly cloudInitSlot?: string | undefined
}

export async function recordStartedRelocation(session: Session, node: string, begun: StartedRelocation): Promise<void> {
  const { vmid, isMove, names, cloudInitSlot } = begun
  const slot = cloudInitSlot === undefined ? [] : [cloudInitSlot]
  const input = [['begun', String(vmid), isMove ? 'move' : 'stay', names.join(',') || '-', ...slot]]
  await callVerb(session, node, 'relocations', { input, timeoutMs: 60_000 })
}

export async function removeRelocationRecords(session: Session, node: string, vmids: readonly number[]): Promise<void> {
  const input = vmids.map((vmid) => ['finished', String(vmid)])
  await callVerb(session, node, 'relocations', { input, timeoutMs: 60_000 })
}

/** Shuts down a guest that this run created, and records that the next run may start it. */
export async function shutDownNewGuest(session: Session, name: string, plan: GuestCreationPlan): Promise<void> {
  const { node, tool, vmid } = plan
  await callVerb(session, node, 'stop', { args: [tool, vmid], input: [['name', name]], timeoutMs: 120_000 })
}

/** Creates and stops guests on a Proxmox VE node, and keeps records of them in /etc/pve/quorate. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { GuestFileDownload } from '../../../../renderers/shared/model/guest-source-plan.ts'
import { callHostScriptVerb, scriptUploadLine, encodeBase64 } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'
import { canonicalJson, sha256OfCanonicalJson } from '../../bundle/canonical.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { SshEndpoint } from '../../bundle/ssh-endpoint.ts'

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
  await callHostScriptVerb(session, node, 'make', { args: [vmid], input, timeoutMs: 60_000 })
}

function formatDownloadLine({ content, storage, algorithm, checksum, url, diskGiB = 0 }: GuestFileDownload) {
  return ['download', content, storage, algorithm, checksum, url, String(diskGiB)]
}

/** Files of `known` VMs are written only if the VM refers to its file and the node lacks it. */
export async function writeVendorFiles(
  session: Session,
  node: string,
  kind: 'new' | 'known',
  files: readonly { readonly vmid: number; readonly volume: string; readonly text: string }[],
): Promise<void> {
  const input = files.map(({ vmid, volume, text }) => [kind, String(vmid), volume, encodeBase64(text)])
  await callHostScriptVerb(session, node, 'vendor', { input, timeoutMs: 30_000 * (files.length + 1) })
}

/**
 * After a failed creation, `guest` says how much of the guest exists. `guest` is undefined if /etc/pve is not mounted.
 */
export async function queryGuestCreation(
  session: Session,
  { node, vmid }: Pick<GuestCreationPlan, 'node' | 'vmid'>,
): Promise<VerbReply<'made'>['making'] & { readonly guest: GuestCreationRecord | undefined }> {
  const { making, guest } = await callHostScriptVerb(session, node, 'made', { args: [vmid], timeoutMs: 30_000 })
  return { ...making, guest: guest[0] }
}

/** Records guests as created, so that no deployment recreates one that has been deleted. */
export async function markGuestsAsCreated(
  session: Session,
  node: string,
  guests: readonly (readonly [vmid: number, name: string])[],
): Promise<void> {
  const input = guests.map(([vmid, name]) => ['seen', String(vmid), name])
  await callHostScriptVerb(session, node, 'seen', { input, timeoutMs: 60_000 })
}

/** Lets the next run continue the creation, with the settings that the lab has by then. */
export async function markCreationAsUnfinished(session: Session, name: string, plan: GuestCreationPlan): Promise<void> {
  const input = [['unfinished', String(plan.vmid), name]]
  await callHostScriptVerb(session, plan.node, 'seen', { input, timeoutMs: 60_000 })
}

/** A migration or rename that a run has begun. It stays recorded until a deployment is complete. */
export interface StartedRelocation {
  readonly vmid: number
  readonly isMove: boolean
  /** The names that runs have given the guest, or were about to. */
  readonly names: readonly string[]
}

export async function recordStartedRelocation(session: Session, node: string, begun: StartedRelocation): Promise<void> {
  const input = [['begun', String(begun.vmid), begun.isMove ? 'move' : 'stay', begun.names.join(',') || '-']]
  await callHostScriptVerb(session, node, 'relocations', { input, timeoutMs: 60_000 })
}

export async function removeRelocationRecords(session: Session, node: string, vmids: readonly number[]): Promise<void> {
  const input = vmids.map((vmid) => ['finished', String(vmid)])
  await callHostScriptVerb(session, node, 'relocations', { input, timeoutMs: 60_000 })
}

/** Shuts down a guest that this run created, and records that the next run may start it. */
export async function shutDownNewGuest(session: Session, name: string, plan: GuestCreationPlan): Promise<void> {
  const { node, tool, vmid } = plan
  await callHostScriptVerb(session, node, 'stop', { args: [tool, vmid], input: [['name', name]], timeoutMs: 120_000 })
}

/** What was last deployed to a guest. The second line of its record. */
export interface GuestFiles {
  /** Null if it is unknown, or if the files were not committed. */
  readonly commit: string | null
  /** By path. `hash` is the file's renderHash. */
  readonly files: Readonly<Record<string, { readonly service: string; readonly hash: string }>>
  /** The settings of the services that control access. */
  readonly services: HostConfigBundle['services']
  readonly endpoints: readonly SshEndpoint[]
}

/** A deployment that passed over the guest because it was stopped. */
export interface MissedDeployment {
  readonly commit: string
  /** The digest of the files that the guest should have got. */
  readonly digest: string
  /** ISO 8601. */
  readonly at: string
}

/** The first line of a record, which every inspection of a node reports. */
export interface GuestFilesHeader {
  readonly vmid: number
  /** The digest of the second line. */
  readonly digest: string
  readonly missed?: MissedDeployment
}

export interface GuestFilesUpdate {
  readonly vmid: number
  /** Null removes the record. */
  readonly files: GuestFiles | null
  readonly missed?: MissedDeployment
}

export interface VolumeRecordUpdate {
  readonly vmid: number
  /** See state/volume-record.ts. */
  readonly volumes: string
}

/** Short, because the shell reads a header byte by byte. */
export function computeShortDigest(value: object): string {
  return sha256OfCanonicalJson(value).slice(0, 16)
}

/** A damaged header has a digest that matches nothing, so that the next deployment replaces the record. */
export function parseGuestFilesHeader(record: { readonly vmid: number; readonly header: string }): GuestFilesHeader {
  const [, digest = '', commit, wanted = '', at = ''] =
    /^([\da-f]{16})(?: ([\da-f]{40,64}) ([\da-f]{16}) (\S+))?$/.exec(record.header) ?? []
  return { vmid: record.vmid, digest, ...(commit !== undefined && { missed: { commit, digest: wanted, at } }) }
}

export async function writeGuestFiles(
  session: Session,
  node: string,
  updates: readonly (GuestFilesUpdate | VolumeRecordUpdate)[],
): Promise<void> {
  const input = updates.map((update) => {
    if ('volumes' in update) return ['volumes', String(update.vmid), update.volumes]
    const { vmid, files, missed } = update
    if (files === null) return ['remove', String(vmid)]
    const header = [computeShortDigest(files), ...(missed ? [missed.commit, missed.digest, missed.at] : [])]
    return ['write', String(vmid), header.join(' '), canonicalJson(files).replaceAll('\u007f', String.raw`\u007f`)]
  })
  await callHostScriptVerb(session, node, 'guestfiles', { input, timeoutMs: 60_000 + 200 * input.length })
}

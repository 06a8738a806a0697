/** Writes the records of the guests' files and volumes in /etc/pve/quorate. */
import { callVerb } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { canonicalJson, sha256OfCanonicalJson } from '../../bundle/canonical.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'

/** What was last deployed to a guest. The second line of its record. */
export interface GuestFiles {
  /** Null if it is unknown, or if the files were not committed. */
  readonly commit: string | null
  /** By path. `hash` is the file's renderHash. */
  readonly files: Readonly<Record<string, { readonly service: string; readonly hash: string }>>
  /** By part, a digest of each custom item's `onChange` actions. Absent if there are none, and in older records. */
  readonly actions?: Readonly<Record<string, { readonly path: string; readonly digest: string }>>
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
  await callVerb(session, node, 'guestfiles', { input, timeoutMs: 60_000 + 200 * input.length })
}

/** Records the destruction of guests. A record outlives its guest, and the guest's file. */
import { callVerb } from '../protocol/call.ts'
import type { Session } from '../session.ts'

export const destructionStates = ['stopping', 'removing', 'destroyed', 'returned'] as const

export interface DestructionRecord {
  /**
   * - stopping: the guest is whole, but may be shut down for its final backup.
   * - removing: that backup has been checked, and the guest's disks may be partly deleted.
   * - destroyed: the guest is gone. One that has the VMID now is not destroyed again.
   * - returned: none of these applies. `DestructionStage` has the reasons.
   */
  readonly state: (typeof destructionStates)[number]
  /** In the lab. */
  readonly name: string
  readonly tool: 'pct' | 'qm'
  /** In Proxmox VE. Absent if the guest had none. */
  readonly pveName?: string
  /** When the last attempt began, in ISO 8601. */
  readonly at: string
  readonly wasRunning?: boolean
  /** The volume ID of the final backup. Absent if it was waived, or has not been made. */
  readonly backup?: string
  /** Unix time in seconds, by the storage's clock. Later backups are those of this attempt, and of the failed ones before it. */
  readonly attemptsSince?: number
  /** The final backups from earlier destructions of this VMID. They stay protected. */
  readonly earlierBackups?: readonly string[]
  readonly references?: GuestReferences
  /** The risks that the lab had accepted while the guest was in it, such as "watchdog". */
  readonly risks?: readonly string[]
  /** The groups that counted on the guest for their minimum while it was in the lab. */
  readonly pools?: readonly string[]
  /** How jobs pruned its backups while it was in the lab. Emptied once it is back. Absent if that is unknown. */
  readonly pruning?: readonly FormerPruning[]
}

export interface FormerPruning {
  /** See `describeBackupPlace`. */
  readonly place: string
  /** As in jobs.cfg. */
  readonly retention: string
}

/** What the cluster's configuration says about a guest, besides the lab's entries. No backup has it. */
export interface GuestReferences {
  readonly pool?: string
  /** `subject` is a user, a token, or a group with "@" in front. */
  readonly permissions?: readonly { readonly subject: string; readonly role: string; readonly propagate: boolean }[]
  /** The jobs that list its VMID. `disables` is set for an enabled job that has no other guest. */
  readonly backupJobs?: readonly { readonly id: string; readonly disables?: true }[]
  /** The properties of its HA resource. */
  readonly ha?: Readonly<Record<string, string>>
  readonly haRules?: readonly string[]
  /** The properties of its replication jobs, by ID. */
  readonly replication?: Readonly<Record<string, Readonly<Record<string, string>>>>
}

/** A record, and what has become of its VMID. */
export interface ReportedDestruction {
  readonly vmid: number
  /** The node that has a guest with this VMID now, or null. */
  readonly node: string | null
  /** The name of that guest in Proxmox VE. */
  readonly currentName: string | null
  /** Whether quorate has finished creating, restoring or taking over a guest with this VMID since. */
  readonly isManagedAgain: boolean
  readonly record: DestructionRecord
}

/** A backup keeps its name if its storage gets another ID, or if it is copied to another storage. */
export function isSameBackup(one: string | undefined, other: string | undefined): boolean {
  const dropStorage = (volume: string) => volume.slice(volume.indexOf(':') + 1)
  return one !== undefined && other !== undefined && dropStorage(one) === dropStorage(other)
}

export async function writeDestructionRecord(
  session: Session,
  node: string,
  vmid: number,
  record: DestructionRecord,
): Promise<void> {
  const input = [['destruction', String(vmid), JSON.stringify(record)]]
  await callVerb(session, node, 'recovery', { input, timeoutMs: 60_000 })
}

/** Why a run deploys less to a host than the lab says. Pure. */
import { backupJobsPath, withholdGuests, withholdHaStates } from '../bundle/guests/withhold-guests.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { withholdHaFiles, type MajorUpgradeHold } from '../proxmox/cluster/major-upgrade-hold.ts'

export type PartHold = GuestHold | MajorUpgradeHold

type GuestHold = { readonly vmids: readonly number[] } & (
  | {
      /** Another guest has the VMID, and would get what the files in `paths` give to it. */
      readonly kind: 'replaced'
      readonly paths: readonly string[]
    }
  | { readonly kind: 'unrestored' | 'earlier-backups' | 'ignored-by-ha' }
)

/** Returns the lab without what the hold keeps back. */
export function withholdParts(lab: LabRendering, hold: PartHold): LabRendering {
  switch (hold.kind) {
    case 'replaced':
      return withholdGuests(lab, hold.vmids, hold.paths)
    // A guest gets no backups, HA or pool until it has its data.
    case 'unrestored':
      return withholdGuests(lab, hold.vmids)
    // Its backups could prune those of an earlier guest.
    case 'earlier-backups':
      return withholdGuests(lab, hold.vmids, [backupJobsPath])
    // With the lab's state, HA would start a guest that quorate has shut down.
    case 'ignored-by-ha':
      return withholdHaStates(lab, hold.vmids)
    case 'major-upgrade':
      return withholdHaFiles(lab, hold)
  }
}

/** The lab's guests that the run keeps out of the backup jobs until they have recovered. */
export function listVmidsWithHeldBackups({ holds = [] }: { readonly holds?: readonly PartHold[] }): readonly number[] {
  return holds.flatMap((hold) => (hold.kind === 'unrestored' || hold.kind === 'earlier-backups' ? hold.vmids : []))
}

/** What a deployment needs to know about the guests with "destroy". Pure. */
import type { Lab, PerHost } from '../../../../renderers/renderer.ts'
import { mapValues, omitUndefined } from '../../../../renderers/shared/collections.ts'
import { findBackupStorage } from '../../../../renderers/shared/model/backups.ts'

export interface GuestDestructionPlan {
  readonly vmid: number
  readonly tool: 'pct' | 'qm'
  /** As its file says. The guest may be on another node of that cluster. */
  readonly node: string
  /** Its static addresses, without prefix length. */
  readonly addresses: readonly string[]
  /** The storage for its final backup. Absent if its file waives that backup. */
  readonly backupStorage?: string
}

export function planDestructions(lab: Lab): PerHost<GuestDestructionPlan> | undefined {
  if (lab.guestsToDestroy === undefined) return undefined

  return mapValues(lab.guestsToDestroy, ({ host: { name, guest, addresses }, finalBackup }) => {
    const backupStorage = finalBackup ? findBackupStorage(lab) : undefined
    // Without this, a lab that has passed no check would waive the backup.
    if (finalBackup && backupStorage === undefined) throw new Error(`${name} has no storage for its final backup`)

    return omitUndefined({
      vmid: guest.vmid,
      tool: guest.type === 'vm' ? 'qm' : 'pct',
      node: guest.node,
      addresses: Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip)),
      backupStorage,
    })
  })
}

/** A guest that is about to be destroyed, and what would be deleted with it. */
import {
  findVolumeOwner,
  listConfiguredVolumes,
  type ParsedGuestConfig,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { GuestDestructionPlan } from '../../bundle/guests/destruction-plans.ts'

/** A guest with "destroy", on the node that has it now. */
export interface DoomedGuest extends GuestDestructionPlan {
  readonly name: string
  readonly config: ParsedGuestConfig
  /** The volume ID of its final backup, once this attempt has made that. */
  readonly finalBackup?: string | undefined
}

/** A reason to refuse. `what` continues "… cannot be destroyed, because". */
export interface Obstacle {
  readonly what: string
  readonly next: string
}

/** The volumes that Proxmox VE deletes with the guest, except its cloud-init drive, which it can generate again. */
export function listOwnVolumes({ vmid, config }: Pick<DoomedGuest, 'vmid' | 'config'>) {
  const pending = config.pendingKeys.map((key) => ({ key, value: config.values.get(key) ?? '', line: '' }))
  const own = listConfiguredVolumes([...config.current, ...pending]).filter(
    (volume) => findVolumeOwner(volume) === vmid && volume.properties.get('media') !== 'cdrom',
  )
  return own.filter(({ source }, index) => own.findIndex((each) => each.source === source) === index)
}

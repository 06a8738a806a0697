import { findVolumeOwner } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import type { ConfiguredGuest } from '../../storage-users.ts'

export interface LentVolume {
  readonly volume: string
  readonly storage: string
  /** The VMID of the guest that has it attached. */
  readonly user: number
}

/** Lists the volumes of `owner` that other guests have attached. A linked clone has a volume of its own. */
export function listLentVolumes(guests: readonly ConfiguredGuest[], owner: number): readonly LentVolume[] {
  return guests.flatMap(({ vmid: user, uses }) =>
    uses.flatMap(({ source, storage, isAttached }) =>
      user !== owner && isAttached && findVolumeOwner({ source }) === owner ? [{ volume: source, storage, user }] : [],
    ),
  )
}

/** For an owner that leaves the lab. */
export function describeLentVolume(user: string, volume: string, owner: string): string {
  return `${user} uses the volume ${volume}, which is deleted if you destroy ${owner}; first detach it from ${user}, and reassign it to ${user}`
}

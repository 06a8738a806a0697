/** Judges a guest's backups once, for every line of `status` that mentions them. Pure. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LiveGuest } from '../../hosts/state/host-problems.ts'
import type { StoredBackup, UnlistedStorage } from '../../proxmox/backups.ts'

export interface BackupEvidence {
  /** Newest first. */
  readonly backups: readonly StoredBackup[]
  readonly unlisted: readonly UnlistedStorage[]
  /** Whether each storage would be lost with the nodes. Lacks a storage for which that is uncertain. */
  readonly locations: ReadonlyMap<string, 'inside' | 'outside'>
  /** Whether the repository has the key that the backup needs. */
  readonly hasKey: (backup: Pick<StoredBackup, 'storage' | 'keyFingerprint'>) => boolean
}

/**
 * - recent: a recent, usable backup is outside the lab
 * - only-in-lab: there are such backups, but they would be lost with the nodes
 * - not-recent: its backups are old, have failed verification or need a key that the repository lacks
 * - unknown: a storage that could not be listed may change the answer
 */
export type BackupState = 'recent' | 'only-in-lab' | 'not-recent' | 'none' | 'unknown'

export interface BackupRating extends Pick<LiveGuest, 'overdueOn' | 'mayHaveOtherBackups'> {
  readonly state: BackupState
  /** Newest first. */
  readonly own: readonly StoredBackup[]
}

/** Allows for a weekly job that the lab does not manage. */
const defaultMaxAgeHours = 180

/** `own` is the result of `findGuestBackups`. `now` is in milliseconds. */
export function rateBackups(
  { backup: job }: Pick<OrderedGuest, 'backup'>,
  own: readonly StoredBackup[],
  { unlisted, locations, hasKey }: BackupEvidence,
  now: number,
): BackupRating {
  const since = now / 1000 - (job?.maxAgeHours ?? defaultMaxAgeHours) * 3600
  const recent = own.filter((each) => each.createdAt >= since && !each.hasFailedVerification)
  const usable = recent.filter(hasKey)
  const findState = (): BackupState => {
    if (usable.some(({ storage }) => locations.get(storage) === 'outside')) return 'recent'
    if (unlisted.some(({ storage }) => usable.length === 0 || locations.get(storage ?? '') !== 'inside'))
      return 'unknown'
    return usable.length > 0 ? 'only-in-lab' : own.length > 0 ? 'not-recent' : 'none'
  }
  const mayBeOnJobStorage = ({ storage }: Pick<UnlistedStorage, 'storage'>) =>
    storage === null || storage === job?.storage
  return {
    state: findState(),
    own,
    overdueOn: job === undefined || [...recent, ...unlisted].some(mayBeOnJobStorage) ? null : job.storage,
    mayHaveOtherBackups: ![...own, ...unlisted].every(mayBeOnJobStorage),
  }
}

/** The input and the findings of the check before a migration. */
import type { ParsedGuestConfig } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveClusterGuestSummary } from '../../guests.ts'
import type { PveReplicationJobStatus } from '../../jobs.ts'
import type { PveNodeStorage } from '../../storages.ts'

export type MigrationObstacleKind =
  | 'cluster'
  | 'status'
  | 'lock'
  | 'device'
  | 'storage'
  | 'space'
  | 'snapshot'
  | 'bridge'
  | 'memory'
  | 'processor'
  | 'anti-affinity'
  | 'ha-rule'
  | 'bandwidth'
  | 'replication'

export interface MigrationObstacle {
  readonly kind: MigrationObstacleKind
  /** Completes "GUEST cannot migrate to NODE: ". */
  readonly what: string
}

/** What the source and target nodes report right before the migration. */
export interface GuestMigrationPrecheckFacts {
  readonly guest: PveClusterGuestSummary
  readonly config: ParsedGuestConfig
  /** The contents of files in /etc/pve, by relative path. */
  readonly files: ReadonlyMap<string, string>
  /** The replication jobs of the source node. */
  readonly jobs: readonly PveReplicationJobStatus[]
  /** Set if HA manages the guest, and would migrate it without a bandwidth limit. */
  readonly lacksBandwidthLimit?: boolean
  /** Set if the guest is running with the source node's processor model, and the target's processor differs. */
  readonly processorDifference?: string | null
  /** The anti-affinity rules that the guest would violate on the target. */
  readonly conflictingRules?: readonly string[]
  readonly target: {
    readonly name: string
    readonly storages: readonly PveNodeStorage[]
    /** Those of the guest's bridges that the target has. */
    readonly bridges: readonly string[]
    readonly spareMemoryBytes: number
  }
}

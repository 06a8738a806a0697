/** What the health checks need to know about a rollout that is under way. */
import type { Id, GroupMember, PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'

/** How far a rollout has progressed between the old and the new state of the lab. */
export interface RolloutProgressLookup {
  readonly before: PerHost<HostConfigBundle>
  readonly after: PerHost<HostConfigBundle>
  /** The guests that the rollout creates. */
  readonly newGuests?: readonly string[]
  /** Whether every change to this host is confirmed, so that the new lab (`after`) defines its group members. */
  isUpdated(host: string): boolean
  /** Whether at least one change to this host is confirmed. */
  isTouched(host: string): boolean
  /** Whether a change to the member itself is confirmed or about to be. */
  hasChangeStarted(member: Pick<GroupMember, 'id' | 'host'>): boolean
  /**
   * Whether all new members of the group are present, so that the group's definition in the new lab (`after`) applies.
   */
  isCompleted(group: Id): boolean
}

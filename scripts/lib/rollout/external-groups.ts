/** Counts and accepts the groups whose servers are installed outside quorate, such as Ceph's. */
import type { Group, Id } from '../../../renderers/renderer.ts'

export interface ExternalGroupLabel {
  readonly service: string
  readonly title: string
  /** The number of members when all are up. */
  readonly total: number
}

/** Returns the property to add to a count of this group. Empty for other groups. */
export function labelExternalGroup(group: Group | undefined): { readonly external?: ExternalGroupLabel } {
  return group?.external === undefined ? {} : { external: { ...group.external, total: group.members.length } }
}

/** `accepted` are the values of --accept-outage. */
export function isGroupOutageAccepted(accepted: readonly Id[], group: Id, external: Group['external']): boolean {
  return accepted.includes(group) || (external !== undefined && accepted.includes(external.service))
}

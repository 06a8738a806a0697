import type { EntryOwnership } from '../model/managed-file.ts'

/**
 * The record types of user.cfg (pve-access-control, AccessControl.pm), ordered so that a record refers only to earlier
 * types.
 */
export const pveUserRecords: Extract<EntryOwnership, { by: 'records' }> = {
  by: 'records',
  kinds: {
    user: { name: 1, lists: [] },
    token: { name: 1, lists: [] },
    group: { name: 1, lists: [2] },
    pool: { name: 1, lists: [3, 4] },
    role: { name: 1, lists: [] },
    acl: { name: 2, lists: [3, 4], pairs: true },
  },
}

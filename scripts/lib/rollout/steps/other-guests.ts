/** Handles managed guests that change to `os: other`. */
import type { FileChange } from '../../bundle/file-change.ts'
import type { LabRendering } from '../../bundle/rendering.ts'

/**
 * A deployment does not log in to such a guest, not even to remove its files. A plan that is made from two commits must
 * have the same steps, so it starts as if the guest had no files.
 */
export function omitFilesOfOtherGuests(
  before: LabRendering,
  after: LabRendering,
  changes: readonly FileChange[],
): { readonly before: LabRendering; readonly changes: readonly FileChange[] } {
  const isOther = (host: string) => after.hosts[host]?.os === 'other'
  const emptied = Object.values(before.hosts)
    .filter(({ host, parts }) => isOther(host) && parts.length > 0)
    .map((bundle) => [bundle.host, { ...bundle, services: {}, parts: [], groups: [] }] as const)
  if (emptied.length === 0) return { before, changes }
  return {
    before: { ...before, hosts: { ...before.hosts, ...Object.fromEntries(emptied) } },
    changes: changes.filter(({ host }) => !isOther(host)),
  }
}

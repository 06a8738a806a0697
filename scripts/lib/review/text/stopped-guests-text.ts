/** Formats the changes that wait for stopped guests. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { StoppedGuestStatus } from '../../proxmox/guests/pending-changes.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'

/** Returns lines without a newline, and none for a guest that is up to date. Revocations come first. */
export function formatPendingChanges(guests: PerHost<StoppedGuestStatus> = {}): readonly string[] {
  return Object.entries(guests)
    .filter(([, { pendingChanges }]) => pendingChanges.length > 0)
    .toSorted(([, a], [, b]) => Number(b.pendingRevocations.length > 0) - Number(a.pendingRevocations.length > 0))
    .flatMap(([name, { pendingChanges, pendingRevocations }]) => [
      `${name} is stopped, with ${pluralize(pendingChanges.length, 'pending change')}; deploy again once it runs`,
      ...pendingRevocations.map((text) => `  ! access is not revoked yet: ${text}`),
      ...pendingChanges.map(({ kind, path }) => `  ${kind.padEnd(7)}  ${path}`),
    ])
    .map(sanitizeForDisplay)
}

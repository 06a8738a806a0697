/** A custom item's `onChange` actions are part of what is deployed, so a host whose manifest has others needs a step. */
import { isDeepStrictEqual } from 'node:util'
import type { HostAction } from '../../../renderers/renderer.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import type { HostConfigBundle, PartManifest } from './rendering.ts'

/** Leaves out "enable", because every deployment enables the units that should start at boot. */
export function listItemActions({ files }: PartManifest): readonly HostAction[] {
  // All files of an item have the same actions.
  return (files[0]?.onChange.acts ?? []).filter((action) => 'run' in action || action.do !== 'enable')
}

/**
 * A step consists of file changes, so this returns the path of one file for each item whose actions differ. It prefers a
 * file that changes anyway. The reverse comparison returns the same path, so that a rollback runs the old actions.
 * Built-in services are left out, because their actions change with the version of quorate.
 */
export function listPathsWithNewActions(before?: HostConfigBundle, after?: HostConfigBundle): readonly string[] {
  const paths: string[] = []
  for (const next of after?.parts ?? []) {
    const old = isCustomPart(next.id) ? before?.parts.find(({ id }) => id === next.id) : undefined
    if (old === undefined || isDeepStrictEqual(listItemActions(old), listItemActions(next))) continue

    const oldHashes = new Map(old.files.map(({ path, renderHash }) => [path, renderHash]))
    const common = next.files.filter(({ path }) => oldHashes.has(path))
    const changed = common.find(({ path, renderHash }) => oldHashes.get(path) !== renderHash)
    const file = changed ?? common[0] ?? next.files[0]
    if (file !== undefined) paths.push(file.path)
  }
  return paths
}

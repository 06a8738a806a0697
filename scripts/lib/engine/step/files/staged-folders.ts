/** The folders that a step creates on one host, before it writes its files. */
import { compareStrings } from '../../../../../renderers/shared/collections.ts'
import { listHostFolders, mayCreateParents, setsAccess } from '../../../bundle/folders.ts'
import type { StagedFolder } from '../../../hosts/client/stage.ts'
import type { RolloutState } from '../rollout-state.ts'

/** Parents come first. A rollback has none, because the host restores the owners and modes that it has saved. */
export function listStagedFolders(
  state: RolloutState,
  host: string,
  parts: readonly string[],
): readonly StagedFolder[] {
  if (state.rollbackSources !== null) return []

  const folders = listHostFolders(state.target.hosts[host]).filter(({ part }) => parts.includes(part.id))
  return folders
    .toSorted((a, b) => compareStrings(a.path, b.path))
    .map((folder) => ({
      ...folder,
      setsAccess: setsAccess(folder, state.facts.get(host)?.manifest),
      createsParents: mayCreateParents(folder, state.target),
    }))
}

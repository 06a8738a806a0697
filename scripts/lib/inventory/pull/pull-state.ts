/** What a pull has collected so far. */
import type { ClusterSnapshot } from './cluster-snapshot.ts'
import type { LabEdit, PullObstacle } from './lab-edit.ts'
import { applyEdits, type EditingContext, type WorkingTree } from './working-tree.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'

export interface PullState {
  readonly cluster: ClusterSnapshot
  readonly facts: LabFacts
  /** The VMIDs that the pull is limited to, or null. */
  readonly selectedVmids: readonly number[] | null
  tree: WorkingTree
  readonly permissions: string[]
  readonly conflicts: string[]
  readonly notes: string[]
  /** Makes those of the edits that the lab can take, and notes the others. */
  apply(changes: readonly (LabEdit | PullObstacle)[]): void
}

export function createPullState(
  context: EditingContext,
  start: Pick<PullState, 'cluster' | 'facts' | 'selectedVmids' | 'tree'>,
): PullState {
  const state: PullState = {
    ...start,
    permissions: [],
    conflicts: [],
    notes: [],
    apply(changes) {
      const edits = changes.filter((each) => 'update' in each)
      const { tree, applied, refused } = applyEdits(context, state.tree, edits)
      state.tree = tree
      state.permissions.push(...applied.flatMap(({ grant }) => grant ?? []))
      for (const change of changes) {
        const { subject, next, isQuiet } = change
        const reason = 'reason' in change ? change.reason : refused.get(change)
        if (reason !== undefined && isQuiet !== true)
          state.notes.push(`${subject} is not pulled: ${reason}${next === undefined ? '' : `; ${next}`}`)
      }
    },
  }
  return state
}

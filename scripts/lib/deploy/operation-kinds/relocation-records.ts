/**
 * Records each migration and rename until a deployment is complete. After a failed run, the manifests cannot tell them
 * from an administrator's changes, so the next run would neither finish them nor undo them for a reverted commit.
 */
import { typicalTime } from '../../rollout/typical-times.ts'
import { recordStartedRelocation, removeRelocationRecords } from '../../hosts/client/proxmox-guests.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { collectStartedRelocations, type GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export function planRelocationRecords(
  facts: LabFacts,
  edits: readonly GuestRenameOrMove[],
): readonly DeployOperation[] {
  const started = collectStartedRelocations(facts)
  return edits.flatMap(({ host, guest: { vmid }, node, needsMove, needsRename }) => {
    if (!needsMove && !needsRename) return []
    const earlier = started.get(vmid)
    const isMove = needsMove || earlier?.isMove === true
    const names = unique([...(earlier?.names ?? []), ...(needsRename ? [host] : [])])
    return {
      kind: 'record-relocation',
      subject: host,
      title: 'record that its migration or rename has begun',
      done: 'recorded that its migration or rename has begun',
      hosts: [],
      when: 'before-rollout',
      queue: 'relocations',
      isRoutine: true,
      duration: typicalTime('bookkeeping'),
      run: ({ run }) => recordStartedRelocation(run.session, node, { vmid, isMove, names }),
    }
  })
}

export const finishedRelocations: OperationKind = {
  plan({ run: planned, facts, state, earlier }) {
    // The manifests must be up to date before the records go.
    const isComplete = planned.only.length === 0 && state !== null && (state.rollout.byHand ?? []).length === 0
    if (!isComplete || planned.relocatesGuests !== true) return []
    const toVmids = (hosts: readonly string[]) => hosts.flatMap((host) => planned.target.guests?.[host]?.vmid ?? [])
    const added = toVmids(earlier.flatMap(({ kind, subject }) => (kind === 'record-relocation' ? [subject] : [])))
    const excluded = toVmids(planned.without)
    const vmids = unique([...collectStartedRelocations(facts).keys(), ...added]).filter(
      (vmid) => !excluded.includes(vmid),
    )
    if (vmids.length === 0) return []
    const nodes = [...facts.values()].filter(({ guests, relocations }) => (guests ?? relocations) !== undefined)
    return [
      {
        kind: 'finish-relocations',
        subject: 'all nodes',
        title: 'record that the migrations and renames are finished',
        done: 'recorded that the migrations and renames are finished',
        hosts: [],
        when: 'after-rollout',
        isRoutine: true,
        duration: typicalTime('bookkeeping'),
        async run({ run }) {
          for (const { host } of nodes) await removeRelocationRecords(run.session, host, vmids)
        },
      },
    ]
  },
}

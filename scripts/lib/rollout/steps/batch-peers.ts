/** Describes what the other steps of its batch mean for a step. */
import type { Id } from '../../../../renderers/renderer.ts'
import type { BatchMembership } from '../ordering/batches.ts'
import type { PlannerModel } from '../planner-model.ts'
import type { Step } from '../rollout.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { DraftStep } from './draft.ts'

export interface BatchPeers {
  /** Everything that the step and the peers in its groups interrupt. */
  readonly down: ReadonlySet<Id>
  /** The step's fields, given the groups that it is gated on. */
  fields(gate: readonly Id[]): Pick<Step, 'beside' | 'batchGroups'>
}

/** Other locks can split a batch, so only the steps in the same `wave` count. */
export function findBatchPeers(
  { before, interruption }: PlannerModel,
  draft: DraftStep,
  batch: BatchMembership | undefined,
  wave: ReadonlySet<DraftStep>,
): BatchPeers {
  const isPeer = (other: DraftStep) => other !== draft && wave.has(other)
  const shared = [...(batch?.sharedGroups ?? [])].filter(([, steps]) => steps.some(isPeer))
  if (shared.length === 0) return { down: draft.down, fields: () => ({}) }
  const peers = shared.flatMap(([, steps]) => steps.filter(isPeer))
  const hosts = new Set(peers.flatMap(({ writes }) => writes.map(({ host }) => host)))
  return {
    down: interruption([draft, ...peers].flatMap(({ down }) => [...down])),
    fields(gate) {
      const members = gate.flatMap((group) => before.groups.get(group)?.members ?? [])
      const peerMembers = unique(members.flatMap(({ id, host }) => (hosts.has(host) ? [id] : []))).toSorted()
      const batchGroups = shared.flatMap(([group]) => (gate.includes(group) ? [] : [group])).toSorted()
      return {
        ...(peerMembers.length === 0 ? {} : { beside: peerMembers }),
        ...(batchGroups.length === 0 ? {} : { batchGroups }),
      }
    },
  }
}

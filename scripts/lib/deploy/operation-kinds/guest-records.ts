/**
 * Records existing guests that no deployment created. If such a guest is lost later, the record stops quorate from
 * replacing it with an empty one.
 */
import type { LabRendering } from '../../bundle/rendering.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { markGuestsAsCreated } from '../../hosts/client/proxmox-guests.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export const guestRecords: OperationKind = {
  plan: ({ run, facts }) =>
    [...findGuestsWithoutCreationRecord(facts, run.target)].map(([node, guests]) => ({
      kind: 'record-guests',
      subject: node,
      title: 'record its existing guests',
      done: 'recorded its existing guests',
      hosts: [],
      when: 'before-rollout',
      isRoutine: true,
      duration: typicalTime('bookkeeping'),
      run: ({ run: { session } }) => markGuestsAsCreated(session, node, guests),
    })),
}

/** Returns, by node, the VMID and name of each guest that has no record yet or is recorded under an old name. */
function findGuestsWithoutCreationRecord(
  facts: LabFacts,
  { guests = {} }: Pick<LabRendering, 'guests'>,
): ReadonlyMap<string, readonly (readonly [vmid: number, name: string])[]> {
  const found = Object.entries(guests).flatMap(([name, { vmid }]) => {
    const reported = [...facts.values()].flatMap((fact) => fact.guests ?? []).filter((each) => each.vmid === vmid)
    const existing = reported.find(({ node }) => node !== null && facts.has(node))
    const isRecorded = reported.some(
      ({ recordedState, recordedName }) =>
        recordedState !== null && (recordedState !== 'made' || recordedName === name),
    )
    return existing?.node == null || isRecorded ? [] : [[existing.node, vmid, name] as const]
  })
  const nodes = unique(found.map(([node]) => node))
  return new Map(
    nodes.map((node) => [
      node,
      found.flatMap(([guestNode, vmid, name]) => (guestNode === node ? [[vmid, name] as const] : [])),
    ]),
  )
}

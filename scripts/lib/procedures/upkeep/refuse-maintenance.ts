import type { LabRendering } from '../../bundle/rendering.ts'
import { createRunRefusedError } from '../../failure.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { findMaintenance } from '../../hosts/state/find-maintenance.ts'

/** Throws a FailureError if a node is in maintenance, because no further host may go down meanwhile. */
export function refuseDuringMaintenance(facts: ReadonlyMap<string, HostFacts>, { hosts }: LabRendering): void {
  const node = findMaintenance(facts, hosts)?.node
  if (node === undefined) return
  const next = `run "quorate maintenance end ${node} --apply" first`
  throw createRunRefusedError('node-in-maintenance', `${node} is in maintenance`, node, next)
}

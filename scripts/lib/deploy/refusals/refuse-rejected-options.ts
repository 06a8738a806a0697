/** Stops a run before Proxmox VE would reject an option in the middle of it. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { findBalloonFault, findOptionFault } from '../../../../renderers/shared/guests/option-faults.ts'
import { refused } from '../../failure.ts'

/** `actual` is empty for a new guest. A value that the guest already has is never sent, so it may stay. */
export function refuseRejectedOptions(
  name: string,
  { tool, clone }: Pick<GuestCreationPlan, 'tool' | 'clone'>,
  wanted: GuestLines,
  actual: GuestLines = new Map(),
): void {
  const type = tool === 'qm' ? 'vm' : 'lxc'
  const changed = new Map([...wanted].filter(([key, value]) => actual.get(key) !== value))
  const setsMemory = (actual.size > 0 || clone !== undefined) && (changed.has('memory') || changed.has('balloon'))
  const fault = [
    ...[...changed].map(([key, value]) => findOptionFault({ name, type }, key, value)),
    setsMemory ? findBalloonFault(name, new Map([...actual, ...wanted])) : null,
  ].find((each) => each !== null && each.kind !== 'unknown')
  if (fault == null) return
  throw refused('hardware-conflict', name, { what: `${name} cannot get an option: ${fault.message}`, next: fault.help })
}

/** Keeps a guest that has taken the VMID of one of the lab's out of plans and drift reports. Pure. */
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'
import { applyRecoveriesToFacts } from '../../hosts/state/excused-drift.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import type { ReplacedGuest } from './identity.ts'

/** Returns the facts as if no guest had these VMIDs. */
export function hideOtherGuests(facts: LabFacts, replaced: readonly ReplacedGuest[]): LabFacts {
  if (replaced.length === 0) return facts
  const vmids = replaced.map(({ vmid }) => vmid)
  return new Map([...facts].map(([host, fact]) => [host, hideOnHost(fact, vmids)]))
}

function hideOnHost(fact: HostFacts, vmids: readonly number[]): HostFacts {
  const isHidden = (path: string) => vmids.includes(parseGuestConfigPath(path)?.vmid ?? NaN)
  const absent = { node: null, tool: null, name: null, lock: null }
  const { guests, paths, texts, pendingGuestChanges = [] } = fact

  return {
    // The destruction of the lab's guest has taken the VMID out of its pool, and perhaps out of its jobs and HA.
    ...applyRecoveriesToFacts(fact, vmids),
    ...(guests && { guests: guests.map((each) => (vmids.includes(each.vmid) ? { ...each, ...absent } : each)) }),
    paths: mapValues(paths, (state, path) => (isHidden(path) ? ({ kind: 'absent' } as const) : state)),
    texts: mapValues(texts, (text, path) => (isHidden(path) ? '' : text)),
    pendingGuestChanges: pendingGuestChanges.filter(({ vmid }) => !vmids.includes(vmid)),
  }
}

/** The replaced guests that no run may log in to. One that has answered with its manifest runs under another VMID. */
export function listUnusableHosts(facts: LabFacts, replaced: readonly ReplacedGuest[]): readonly string[] {
  return replaced.map(({ name }) => name).filter((name) => facts.get(name)?.manifest == null)
}

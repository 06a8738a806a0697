/** Refuses to change hosts while the lab is shutting down, or has stopped halfway. */
import { createRunRefusedError } from '../../failure.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'

/** Guests may be shut down and HA disarmed, and the nodes may power off at any time. */
export function refuseDuringShutdown(facts: ReadonlyMap<string, HostFacts>): void {
  const names = [...facts.values()].flatMap(({ host, isShuttingDown }) => (isShuttingDown ? [host] : [])).join(', ')
  if (names === '') return
  const what = `a shutdown of the lab is running or has stopped halfway on ${names}`
  throw createRunRefusedError('shutdown-unfinished', what, names, 'to undo it, run "quorate startup --apply"')
}

/** A context with nothing in it but what a test puts there. */
import type { RehearsalContext } from '../../scripts/lib/twin/rehearsal-context.ts'

export function emptyContext(there: Partial<Record<keyof RehearsalContext, unknown>>): RehearsalContext {
  const nothing = { nodes: [], guests: [], groups: [], stage: () => {}, event: () => {} }
  return { ...nothing, ...there } as unknown as RehearsalContext
}

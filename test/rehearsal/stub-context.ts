/** Returns a rehearsal context that is empty except for `overrides`. */
import type { RehearsalContext } from '../../scripts/lib/rehearsal/rehearsal-context.ts'

export function stubRehearsalContext(overrides: Partial<Record<keyof RehearsalContext, unknown>>): RehearsalContext {
  const defaults = { nodes: [], guests: [], groups: [], reportStage: () => {}, reportEvent: () => {} }
  return { ...defaults, ...overrides } as unknown as RehearsalContext
}

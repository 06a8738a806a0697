/**
 * Builds the health checks for a guest that a step has restarted: it must be reachable, and all its services must be up
 * again.
 */
import type { Bundle } from '../../bundle/rendering.ts'
import type { GroupView } from './group-health.ts'
import { buildHostHealthView } from './host-health.ts'

/** The time from a guest's start until it accepts SSH connections, on a busy node. */
const bootSeconds = { pct: 60, qm: 300 } as const

/** `deployed` is the guest's current bundle, or null if nothing has been deployed to it yet. */
export function buildRestartedGuestView(guest: string, tool: 'pct' | 'qm', deployed: Bundle | null): GroupView {
  const reachableProbe = { title: `${guest} is reachable`, run: ['true'], exit: [0], withinSeconds: bootSeconds[tool] }
  return buildHostHealthView(guest, [reachableProbe, ...(deployed?.parts.flatMap(({ probe }) => probe) ?? [])])
}

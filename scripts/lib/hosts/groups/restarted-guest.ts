/**
 * Builds the health checks for a guest that a step has restarted: it must be reachable, and all its services must be up
 * again.
 */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { GroupHealthCheckSpec } from './group-health.ts'
import { buildHostHealthCheckSpec } from './host-health.ts'

/** The time from a guest's start until it accepts SSH connections, on a busy node. */
const bootSeconds = { pct: 60, qm: 300 } as const

/** `deployed` is the guest's current bundle, or null if nothing has been deployed to it yet. */
export function buildRestartedGuestHealthCheck(
  guest: string,
  tool: 'pct' | 'qm',
  deployed: HostConfigBundle | null,
): GroupHealthCheckSpec {
  const reachableProbe = { title: `${guest} is reachable`, run: ['true'], exit: [0], withinSeconds: bootSeconds[tool] }
  return buildHostHealthCheckSpec(guest, [reachableProbe, ...(deployed?.parts.flatMap(({ probe }) => probe) ?? [])])
}

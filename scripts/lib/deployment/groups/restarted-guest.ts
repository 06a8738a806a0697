/** What a guest is asked that a step has started anew: whether it answers, and everything on it is back. */
import type { Bundle } from '../../bundle/rendering.ts'
import type { GroupView } from './groups.ts'
import { ownView } from './host-health.ts'

/** From the start of a guest until it accepts SSH connections, on a busy node. Seconds. */
const bootSeconds = { pct: 60, qm: 300 } as const

/** `held`: what it has now; null where nothing was deployed to it yet. */
export function restartedView(guest: string, tool: 'pct' | 'qm', held: Bundle | null): GroupView {
  const answers = { title: `${guest} answers`, run: ['true'], exit: [0], withinSeconds: bootSeconds[tool] }
  return ownView(guest, [answers, ...(held?.parts.flatMap(({ probe }) => probe) ?? [])])
}

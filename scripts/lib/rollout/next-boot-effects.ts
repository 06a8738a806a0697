/** Describes the changes of a rollout that take effect only at the next boot. */
import { defineEffect, type LabEffect, type NextBootChange } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { Rollout } from './rollout.ts'

const actsAtNextBoot = defineEffect('next-boot', 'notice', 'Affects the next boot with', 'untested change')

/** One effect for each file or unit, with all its hosts. */
export function listNextBootEffects({ waves }: Rollout): readonly LabEffect[] {
  const writes = waves.flat().flatMap((step) => step.writes)
  const changes = writes.flatMap(({ host, rollback }) =>
    (rollback?.nextBoot ?? []).map((change) => ({ ...change, host })),
  )
  return [...Map.groupBy(changes, ({ what, note }) => `${what} ${note}`).values()].map((group) => {
    const { subject, what, note } = group[0] as NextBootChange
    const hosts = unique(group.map(({ host }) => host)).toSorted()
    const where = hosts.length > 4 ? `${hosts.slice(0, 3).join(', ')} and ${hosts.length - 3} more` : hosts.join(', ')
    const detail = `${what} takes effect at the next boot of ${where}. The step cannot test that, and no rollback covers the reboot.`
    return actsAtNextBoot(subject, note === undefined ? detail : `${detail} ${note}`)
  })
}

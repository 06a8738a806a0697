import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type Lab, type LabEffect } from '../../../renderers/renderer.ts'
import type { BothSides } from '../bundle/revisions/both-sides.ts'
import { withNeededPackages } from '../rollout/needed-packages.ts'
import { plan, type Planned } from '../rollout/plan.ts'
import { jumpHosts } from '../rollout/planner-options.ts'
import { findRenameRefusals } from '../rollout/rename-refusals.ts'
import { listEffects } from './effects.ts'

const recorded = defineEffect('settings-recorded', 'info', 'Records new settings for', 'host')

/** The plan of a change, without asking a host. A refused one has no effects. Pure. */
export function planWithEffects(sides: Omit<BothSides, 'base'>): {
  readonly result: Planned
  readonly effects: readonly LabEffect[]
} {
  const { before, after, changes, renderers, formerLab, isReencrypted } = sides
  const refusals = findRenameRefusals(sides.renames, before.hosts, renderers)
  if (refusals.length > 0) return { result: { kind: 'refused', refusals }, effects: [] }
  const planned = plan(before, after, changes, renderers, { last: jumpHosts(after) })
  const result = withNeededPackages(planned, before.hosts, after)
  if (result.kind === 'refused') return { result, effects: [] }
  const labs = { before: formerLab, after: sides.labs.at(-1) as Lab }
  const effects = listEffects({ ...labs, rollout: result.rollout, renderers, isReencrypted })
  const isSilent = effects.length === 0 && result.rollout.waves.length === 0
  return { result, effects: isSilent ? describeRecords(sides) : effects }
}

/** Probes, actions and the way to a host change no file. Hosts record them for later deployments. */
function describeRecords({ before, after }: Pick<BothSides, 'before' | 'after'>): readonly LabEffect[] {
  return Object.values(after.hosts)
    .filter((bundle) => !isDeepStrictEqual(bundle, before.hosts[bundle.host]))
    .map(({ host }) => recorded(host, `No file changes on ${host}. Later deployments use the new settings.`))
}

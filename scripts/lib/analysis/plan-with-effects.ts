import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type Lab, type LabEffect } from '../../../renderers/renderer.ts'
import type { BaseComparison } from '../bundle/revisions/compare-with-base.ts'
import { addNeededPackages } from '../rollout/needed-packages.ts'
import { planRollout, type PlannerResult } from '../rollout/plan.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { findRenameRefusals } from '../rollout/rename-refusals.ts'
import { listEffects } from './effects.ts'

const recorded = defineEffect('settings-recorded', 'info', 'Records new settings for', 'host')

/** Plans a change and lists its effects, without contacting any host. A refused plan has no effects. Pure. */
export function planWithEffects(sides: Omit<BaseComparison, 'base'>): {
  readonly result: PlannerResult
  readonly effects: readonly LabEffect[]
} {
  const { before, after, changes, renderers, baseLab, isReencrypted } = sides
  const refusals = findRenameRefusals(sides.renames, before.hosts, renderers)
  if (refusals.length > 0) return { result: { kind: 'refused', refusals }, effects: [] }
  const planned = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
  const result = addNeededPackages(planned, before.hosts, after)
  if (result.kind === 'refused') return { result, effects: [] }
  const labs = { before: baseLab, after: sides.labs.at(-1) as Lab }
  const effects = listEffects({ ...labs, rollout: result.rollout, renderers, isReencrypted })
  const isSilent = effects.length === 0 && result.rollout.waves.length === 0
  return { result, effects: isSilent ? describeRecords(sides) : effects }
}

/** Changes to probes, actions and SSH routes touch no file. Hosts record them for later deployments. */
function describeRecords({ before, after }: Pick<BaseComparison, 'before' | 'after'>): readonly LabEffect[] {
  return Object.values(after.hosts)
    .filter((bundle) => !isDeepStrictEqual(bundle, before.hosts[bundle.host]))
    .map(({ host }) => recorded(host, `No files change on ${host}. Later deployments use the new settings.`))
}

/** Plans a change together with its effects, and compares the risks that it has at different commits. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type Lab, type LabEdit, type LabEffect } from '../../../renderers/renderer.ts'
import type { BaseRevisionComparison } from '../bundle/revisions/compare-with-base.ts'
import { findGuestRestartRefusals, findGuestRenameRefusals } from '../rollout/relocation-refusals.ts'
import { addNeededAptPackagesToPlan } from '../rollout/needed-packages.ts'
import { planRollout, type PlannerResult } from '../rollout/plan.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import type { RisksFromOtherCommit } from '../bundle/revisions/undeployed-commits.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { listLabChangeEffects } from './effects.ts'
import { listLabEdits } from './lab-edits.ts'
import { listBackedUpVmids } from '../bundle/guests/backed-up-vmids.ts'
import { omitRemovedGuests } from '../bundle/guests/removed-guests.ts'
import { findRefusalReason, isRefusalEffect } from '../../../renderers/shared/model/lab-effect.ts'

const recorded = defineEffect('settings-recorded', 'info', 'Records new settings for', 'host')

export interface PlanWithEffects {
  readonly result: PlannerResult
  readonly effects: readonly LabEffect[]
  readonly edits?: readonly LabEdit[]
}

/** Plans a change and lists its effects, without contacting any host. A refused plan has no effects. Pure. */
export function planWithEffects(sides: Omit<BaseRevisionComparison, 'base'>): PlanWithEffects {
  const { before, after, changes, renderers, baseLab, isReencrypted } = sides
  const refusals = findGuestRenameRefusals(sides.renames, before.hosts, renderers)
  if (refusals.length > 0) return { result: { kind: 'refused', refusals }, effects: [] }

  const reached = omitRemovedGuests(before, after)
  const due = changes.filter(({ host }) => Object.hasOwn(reached.hosts, host) || Object.hasOwn(after.hosts, host))
  const planned = planRollout(reached, after, due, renderers, { last: listJumpHosts(after) })
  const outages = findGuestRestartRefusals(before, after, sides.renames)
  if (outages.length > 0) {
    const all = [...outages, ...(planned.kind === 'refused' ? planned.refusals : [])]
    return { result: { kind: 'refused', refusals: all }, effects: [] }
  }
  const result = addNeededAptPackagesToPlan(planned, before.hosts, after)
  if (result.kind === 'refused') return { result, effects: [] }
  const labs = { before: baseLab, after: sides.labs.at(-1) as Lab }
  const { rollout } = result
  const backedUp = {
    before: listBackedUpVmids(Object.values(before.hosts)),
    after: listBackedUpVmids(Object.values(after.hosts)),
  }
  const listed = listLabChangeEffects({ ...labs, renderings: sides, backedUp, rollout, renderers, isReencrypted })
  const effects = listed.length === 0 && rollout.waves.length === 0 ? describeRecords(sides) : listed
  const edits =
    baseLab === null ? [] : listLabEdits({ ...labs, before: baseLab, renderings: sides, rollout, effects, renderers })
  return { result, effects, ...(edits.length > 0 && { edits }) }
}

/**
 * Describes changes to probes, actions and SSH routes. They touch no configuration file, but the hosts store them for
 * later deployments.
 */
function describeRecords({ before, after }: Pick<BaseRevisionComparison, 'before' | 'after'>): readonly LabEffect[] {
  return Object.values(after.hosts)
    .filter((bundle) => !isDeepStrictEqual(bundle, before.hosts[bundle.host]))
    .map(({ host }) => recorded(host, `No files change on ${host}. Later deployments use the new settings.`))
}

export type ChangeRisks = Omit<RisksFromOtherCommit, 'commit'>

export function listChangeRisks({ result, effects }: PlanWithEffects): ChangeRisks {
  const predicted = effects.filter(isRefusalEffect)
  const reasons = result.kind === 'refused' ? result.refusals.map(({ why }) => why) : predicted.map(findRefusalReason)
  return {
    refusals: unique(reasons),
    effects: effects
      .filter((effect) => effect.severity !== 'info' && !predicted.includes(effect))
      .map(({ severity, action, subject, noun, detail }) => ({ severity, action, subject, noun, detail })),
  }
}

/** Returns the risks that `known` lacks, or null if there are none. */
export function findOtherRisks(risks: ChangeRisks, known: ChangeRisks): ChangeRisks | null {
  const details = new Set(known.effects.map(({ detail }) => detail))
  const refusals = risks.refusals.filter((why) => !known.refusals.includes(why))
  const effects = risks.effects.filter(({ detail }) => !details.has(detail))
  return refusals.length + effects.length === 0 ? null : { refusals, effects }
}

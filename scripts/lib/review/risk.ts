/** How much a change can break and which unit actions it triggers, according to the plan. */
import type { RolloutPlan, Step } from '../rollout/rollout.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { buildRolloutTableRows, quorumsLosingVotes, stripHostSuffix, type RolloutTableRow } from './rollout-rows.ts'
import type { DisplayedDiff } from './guest-diffs.ts'
import { generalizeActions } from './guest-rows.ts'

export interface FileChangeRisk {
  /** Changes with a higher weight are shown first. */
  readonly weight: number
  /** For example "corosync goes from 3 to 2, needs 2". */
  readonly reasons: readonly string[]
  /** For example "reload keepalived". */
  readonly unitActions: readonly string[]
}

const noRisk: FileChangeRisk = { weight: 0, reasons: [], unitActions: [] }

/** Returns a function that gives the risk of a diff. A diff on several hosts gets the weight of the riskiest. */
export function createFileDiffRiskLookup(plan: RolloutPlan | null): (diff: DisplayedDiff) => FileChangeRisk {
  if (plan === null) return () => noRisk
  if (plan.kind !== 'refused') return rolloutRisks(buildRolloutTableRows(plan.rollout, () => null))
  const refused = new Set(plan.refusals.map(({ part, host }) => JSON.stringify([part, host])))
  const unsafe = { weight: 1, reasons: ['cannot be deployed safely'], unitActions: [] }
  const isRefused = ({ hosts, part }: DisplayedDiff) => hosts.some((host) => refused.has(JSON.stringify([part, host])))
  return (diff) => ((diff.originals ?? [diff]).some(isRefused) ? unsafe : noRisk)
}

function rolloutRisks(rows: readonly RolloutTableRow[]): (diff: DisplayedDiff) => FileChangeRisk {
  const stepsByFile = new Map<string, { readonly row: RolloutTableRow; readonly step: Step }>()
  for (const row of rows) {
    for (const step of row.steps) {
      for (const change of step.writes.flatMap(({ changes }) => changes)) {
        stepsByFile.set(JSON.stringify([change.host, change.path]), { row, step })
      }
    }
  }
  const findSteps = ({ hosts, path }: DisplayedDiff) =>
    hosts.flatMap((host) => stepsByFile.get(JSON.stringify([host, path])) ?? [])
  return (diff) => {
    const { originals = [diff] } = diff
    const matches = originals.flatMap(findSteps)
    return {
      weight: matches.reduce((max, { step }) => Math.max(max, riskWeight(step)), 0),
      reasons: unique(matches.flatMap(({ step }) => riskReasons(step))),
      unitActions: unique(matches.flatMap(({ row }) => (originals.length > 1 ? generalizeActions(row) : row.actions))),
    }
  }
}

/** Lost votes rank highest, then changes to SSH access, then any other interruption. The layer (0–9) breaks ties. */
function riskWeight(step: Step): number {
  return (
    (quorumsLosingVotes(step).length > 0 ? 400 : 0) +
    (step.ways.length > 0 ? 200 : 0) +
    (step.interrupts.length > 0 ? 100 : 0) +
    step.layer
  )
}

function riskReasons(step: Step): readonly string[] {
  const reasons = quorumsLosingVotes(step).map(
    ({ group, before, during, needs }) => `${group} drops from ${before} to ${during}, needs ${needs}`,
  )
  if (step.ways.length > 0) reasons.push("affects quorate's SSH access to the host")
  const interrupted = unique(step.interrupts.filter((id) => !id.includes(':')).map(stripHostSuffix))
  const limit = step.maxSeconds > 0 ? ` for up to ${step.maxSeconds} s` : ''
  if (interrupted.length > 0) reasons.push(`interrupted${limit}: ${interrupted.join(', ')}`)
  return reasons
}

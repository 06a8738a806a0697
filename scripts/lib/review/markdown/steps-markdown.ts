/** Describes the steps that a reader must know without opening the rollout's table. */
import { unique } from '../../../../renderers/shared/collections.ts'
import type { GroupFailureMargin, Rollout, Step } from '../../rollout/rollout.ts'
import { foldGuestRows } from '../guest-rows.ts'
import {
  buildRolloutTableRows,
  formatExternalGroupCounts,
  formatHostList,
  hasNoVoteToSpare,
  quorumsLosingVotes,
  type RolloutTableRow,
} from '../rollout-rows.ts'
import { limitList } from '../lists.ts'
import { formatStepNumberRanges } from '../step-numbers.ts'
import { truncatedSpan, trustedMarkdown } from './markdown.ts'
import type { SummaryItem } from './summary-markdown.ts'

/** Steps that do the same thing on their hosts share one item. Routine steps have none. */
export function listStepItems(rollout: Rollout): readonly SummaryItem[] {
  const rows = foldGuestRows(buildRolloutTableRows(rollout, () => null))
  const groups = Map.groupBy(rows, ({ part, actions }) => JSON.stringify([part, actions]))
  return [...groups.values()].flatMap((group): readonly SummaryItem[] => {
    const steps = group.flatMap((row) => row.steps)
    const margins = steps.flatMap((step) => step.groups)
    if (margins.some(({ margin }) => margin < 0)) return [{ rank: 'outage', text: `⚠️ ${describeSteps(group)}` }]
    if (margins.some(hasNoVoteToSpare)) return [{ rank: 'votes', text: `⚠️ ${describeSteps(group)}` }]
    if (steps.some(closesSshAccess)) return [{ rank: 'access', text: describeSteps(group) }]
    return steps.some(isInterrupting) ? [{ rank: 'step', text: describeSteps(group) }] : []
  })
}

function closesSshAccess({ ways }: Step): boolean {
  return ways.some(({ closes }) => closes.length > 0)
}

function isInterrupting(step: Step): boolean {
  return (step.interrupts.length > 0 && step.maxSeconds > 0) || quorumsLosingVotes(step).length > 0
}

function describeSteps(rows: readonly RolloutTableRow[]): string {
  const { part, actions } = rows[0] as RolloutTableRow
  const steps = rows.flatMap((row) => row.steps)
  const hosts = unique(rows.flatMap((row) => row.hosts))
  const unfolded = rows.flatMap((row) => row.folded ?? [row])
  const targets = rows.some(({ folded }) => folded !== undefined) ? unfolded.length : hosts.length
  const isRolling = targets > 1 && new Set(unfolded.map(({ wave }) => wave)).size === targets
  const texts = [
    trustedMarkdown(`${part} on ${formatHostList(hosts)}${isRolling ? ', one at a time' : ''}`, 120),
    ...limitList(
      actions.map((act) => truncatedSpan(act, 160)),
      3,
    ),
    ...describeMargins(steps.flatMap(({ groups }) => groups)).map((text) => trustedMarkdown(text, 120)),
    ...(steps.some(({ ways }) => ways.length > 0) ? ["affects quorate's SSH access"] : []),
  ]

  const numbers = formatStepNumberRanges(steps.map(({ id }) => id))
  const label = numbers.length > 20 ? `${steps.length} steps` : `${steps.length === 1 ? 'Step' : 'Steps'} ${numbers}`
  return `**${label}:** ${texts.join(' · ')}`
}

/** For example "corosync 3 → 2 votes, none to spare". Each group is named once, with its tightest step. */
function describeMargins(margins: readonly GroupFailureMargin[]): readonly string[] {
  const reduced = margins.filter(({ before, during, margin }) => during < before || margin < 0)
  const byGroup = Map.groupBy(
    reduced.toSorted((a, b) => a.margin - b.margin),
    ({ group }) => group,
  )
  return [...byGroup.values()].flatMap(([tightest]) => {
    const { group, kind, before, during, needs, margin, external } = tightest!
    if (external !== undefined) return formatExternalGroupCounts([tightest!])
    const count = `${group} ${before} → ${during}${kind === 'quorum' ? ' votes' : ''}`
    if (margin < 0) return `${count}, needs ${needs} (outage accepted)`
    return kind === 'quorum' ? `${count}, ${margin === 0 ? 'none to spare' : `needs ${needs}`}` : []
  })
}

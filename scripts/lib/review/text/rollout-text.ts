/** Formats a plan for a terminal: the steps and their safety notes, or the reasons for refusing it. */
import {
  formatExternalGroupCounts,
  formatRoundedSeconds,
  formatStepNumberRanges,
  formatStepNumbersAsProse,
} from '../step-numbers.ts'
import type { Id, LabEdit, LabEffect } from '../../../../renderers/renderer.ts'
import { findLeftoverCommand } from '../../analysis/leftover-effects.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import { estimateRunDuration } from '../../hosts/operations/durations.ts'
import { groupByKey, sumBy, unique } from '../../../../renderers/shared/collections.ts'
import type { GroupFailureMargin, RolloutPlan, Rollout, Step } from '../../rollout/rollout.ts'
import {
  formatHostList,
  buildRolloutTableRows,
  condenseRolloutTableRows,
  type ChangedLineCountLookup,
  type RolloutTableRow,
} from '../rollout-rows.ts'
import { describeLabChangeEffect, formatLabChangeHeadline, mergeSimilarEffects } from '../headline.ts'
import { wrapLines } from '../../wrap-lines.ts'
import { listIrreversibleChanges } from '../../rollout/steps/rollback.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { addRebootToStepSeconds } from '../../rollout/duration.ts'
import { formatRolloutRefusals } from './refusal-text.ts'
import { createTerminalColorizer, noPaint, type Paint, type TextStyle } from './paint.ts'
import { formatMargin, formatStepLayout, type RolloutStepTextTable } from './steps-text.ts'
import { describeRolloutSshAccessChanges } from './ssh-access-text.ts'
import { formatDurationEstimate, formatDurationLines } from './duration-text.ts'

export interface RolloutTextOptions {
  /** Width of the terminal, in characters. */
  readonly columns: number
  /** Defaults to false. */
  readonly colour?: boolean
  /** Labels of the two revisions, such as "a1b2c3d" and "9e8d7c6". Null if a side has none. */
  readonly from: string | null
  readonly to: string | null
  readonly lines: ChangedLineCountLookup
  readonly effects?: readonly LabEffect[]
  readonly edits?: readonly LabEdit[] | undefined
}

const maxReasons = 12
const maxGuests = 12

/** No line is wider than `options.columns`, except for a command to paste. Ends with a newline. */
export function formatRolloutPlan(plan: RolloutPlan, options: RolloutTextOptions): string {
  const paint = createTerminalColorizer(options.colour ?? false)
  const { effects = [], columns } = options
  if (plan.kind === 'refused') return wrapLines(formatRolloutRefusals(plan.refusals, paint), columns)
  const described = new Set(
    mergeSimilarEffects(effects).length > maxEffectLines
      ? []
      : effects.flatMap(({ kind, subject }) => (kind === 'guest-created' ? [subject] : [])),
  )
  const newGuests = (plan.rollout.makes ?? []).filter(({ host }) => !described.has(host))
  const steps = wrapLines(formatSteps({ ...plan.rollout, makes: newGuests }, plan.estimate, options, paint), columns)
  return `${formatChangeEffects(plan.rollout, options, paint)}${steps}`
}

function formatSteps(
  rollout: Rollout,
  estimate: DurationEstimate | undefined,
  options: RolloutTextOptions,
  paint: Paint,
): string {
  const steps = rollout.waves.flat()
  const others = `${formatNewGuests(rollout, paint)}${formatManualTasksAfterRollout(rollout, paint)}`
  const lead = (options.effects ?? []).length === 0 ? 'nothing to roll out: ' : ''
  const time = [...formatDurationLines(estimate), ''].join('\n')
  if (steps.length === 0) return `${others === '' ? `${lead}no files change on any host\n` : others}${time}`
  return [
    formatHeader(rollout, estimate, options, paint),
    formatStepLayout(buildRolloutStepTable(rollout, options.lines), options.columns, paint),
    formatRolloutNotes(rollout, paint),
  ].join('\n')
}

/**
 * The notes below the table: why the rollout is safe, why it has this order, and what remains to be done manually. Ends
 * with a newline.
 */
export function formatRolloutNotes(rollout: Rollout, paint: Paint = noPaint): string {
  const steps = rollout.waves.flat()
  const safe = steps.length === 0 ? '' : `${formatSafety(steps, paint)}\n`
  return `${formatPackages(rollout)}${safe}${formatNewGuests(rollout, paint)}${formatManualTasksAfterRollout(rollout, paint)}`
}

/** One line per set of packages, with the hosts that newly need it. */
function formatPackages({ packages = [] }: Rollout): string {
  const sets = groupByKey(packages, (entry) => entry.packages.map(sanitizeForDisplay).join(', '))
  return [...sets]
    .map(
      ([names, hosts]) =>
        `packages to install first, if missing: ${names} on ${formatHostList(hosts.map(({ host }) => host))}\n`,
    )
    .join('')
}

function formatNewGuests({ makes: all = [], waves }: Rollout, paint: Paint): string {
  const when = waves.length === 0 ? 'will be created' : 'will be created before its first step'
  const lines = all
    .slice(0, maxGuests)
    .map(({ host, what }) => `${paint('green', `${sanitizeForDisplay(host)} ${when}`)}: ${sanitizeForDisplay(what)}\n`)
  const more = all.length - lines.length
  return `${lines.join('')}${more > 0 ? `… and ${pluralize(more, 'more guest')} (see --json)\n` : ''}`
}

/** Lists what the operator has to do after the rollout, and what the deployment does for the operator before it. */
export function formatManualTasksAfterRollout({ byHand: all = [] }: Rollout, paint: Paint = noPaint): string {
  return all
    .map(
      ({ service, why, manual, automatic }) =>
        `${paint('yellow', `${automatic === true ? 'before the first step' : 'manual step afterwards'}, for ${service}`)}: ${sanitizeForDisplay(why)}\n  ${sanitizeForDisplay(manual)}\n`,
    )
    .join('')
}

function formatHeader(
  rollout: Rollout,
  estimate: DurationEstimate | undefined,
  { from, to, columns }: RolloutTextOptions,
  paint: Paint,
): string {
  const sides =
    to === null ? '' : `   ${from === null ? '' : `${sanitizeForDisplay(from)} → `}${sanitizeForDisplay(to)}`
  const title = `rollout ${rollout.digest.slice(0, 8)}${sides}`
  const counts = formatRolloutSizeSummary(rollout, estimate)
  return `${paint('bold', title)}${`${title}   ${counts}`.length <= columns ? '   ' : '\n'}${counts}\n`
}

/** For example "3 hosts, 5 files, 5 steps in 4 waves, about 56 s". Without `estimate`, only the steps count. */
export function formatRolloutSizeSummary({ waves }: Rollout, estimate: DurationEstimate | undefined): string {
  const steps = waves.flat()
  const writes = steps.flatMap((step) => step.writes)
  const files = sumBy(writes, (write) => write.changes.length)
  return [
    pluralize(new Set(writes.map((write) => write.host)).size, 'host'),
    pluralize(files, 'file'),
    `${pluralize(steps.length, 'step')} in ${pluralize(waves.length, 'wave')}`,
    formatDurationEstimate(estimate ?? estimateRunDuration([], { waves })),
  ].join(', ')
}

/** The table has six fixed columns, plus one for each affected quorum and one for all external groups. Each cell is a list of lines. */
export function buildRolloutStepTable(rollout: Rollout, lines: ChangedLineCountLookup): RolloutStepTextTable {
  const rows = condenseRolloutTableRows(buildRolloutTableRows(rollout, lines))
  const quorums = quorumTotals(rollout)
  const services = new Set(
    rollout.waves.flat().flatMap(({ groups }) => groups.flatMap(({ external }) => external?.service ?? [])),
  )
  const headers = [
    'step',
    'host',
    'changes',
    'actions',
    'interrupts',
    'time',
    ...[...quorums].map(
      ([id, { total, needs }]) =>
        `${id}, of ${total} (needs ${unique([Math.min(...needs), Math.max(...needs)]).join(' to ')})`,
    ),
    ...(services.size === 0 ? [] : [sanitizeForDisplay([...services].join(', '))]),
  ]
  return {
    headers,
    sources: rows,
    rows: rows.map((row) => [
      [formatStepNumberRanges(row.steps.map((step) => step.id))],
      [formatHostList(row.hosts)],
      truncateChanges(row.changes),
      row.actions.length === 0 ? ['–'] : row.actions,
      row.interrupts.length === 0 ? ['–'] : row.interrupts,
      [formatRoundedSeconds(Math.max(...row.steps.map(addRebootToStepSeconds)))],
      ...[...quorums].map(([id, { total, needs }]) => [formatVotes(row, id, total, needs.size > 1)]),
      ...(services.size === 0 ? [] : [formatExternalGroups(row)]),
    ]),
  }
}

function formatExternalGroups({ steps }: RolloutTableRow): readonly string[] {
  const counts = formatExternalGroupCounts(steps[0]?.groups ?? [])
  return counts.length === 0 ? ['–'] : counts
}

function truncateChanges(changes: readonly string[]): readonly string[] {
  return changes.length <= 4 ? changes : [...changes.slice(0, 3), `and ${changes.length - 3} more`]
}

/**
 * Returns each affected quorum, sorted, with its highest vote count and every minimum that it has during the rollout.
 */
function quorumTotals(
  rollout: Rollout,
): ReadonlyMap<Id, { readonly total: number; readonly needs: ReadonlySet<number> }> {
  const totals = new Map<Id, { total: number; needs: Set<number> }>()
  const margins = rollout.waves.flat().flatMap((step) => step.groups.filter(isClusterQuorum))
  for (const { group, before, needs } of margins) {
    const current = totals.get(group) ?? { total: 0, needs: new Set<number>() }
    totals.set(group, { total: Math.max(current.total, before), needs: current.needs.add(needs) })
  }
  return new Map([...totals].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

function isClusterQuorum({ kind, external }: GroupFailureMargin): boolean {
  return kind === 'quorum' && external === undefined
}

/** `varies` is true if the quorum's minimum differs between steps. */
function formatVotes(row: RolloutTableRow, id: Id, total: number, varies: boolean): string {
  const margin = row.steps[0]?.groups.find((entry) => entry.group === id)
  if (margin === undefined) return String(total)
  const needs = varies ? `, needs ${margin.needs}` : ''
  return margin.during < margin.before
    ? `${margin.before} → ${margin.during}${needs}   ${formatMargin(margin.margin)}`
    : `${margin.before}${needs}`
}

function formatSafety(steps: readonly Step[], paint: Paint): string {
  const all = steps.flatMap((step) => step.groups.map((margin) => ({ id: step.id, ...margin })))
  const broken = all.filter((margin) => margin.margin < 0)
  const lines =
    broken.length === 0
      ? [`${paint('green', 'safe')}: no group falls below its minimum.${paint('yellow', formatZeroMarginWarning(all))}`]
      : broken.map((margin) => paint('red', formatAcceptedOutage(margin)))
  const allReasons = listOrderReasons(steps)
  const more =
    allReasons.length > maxReasons ? [`… and ${allReasons.length - maxReasons} more reasons (see --json)`] : []
  const reasons = allReasons.slice(0, maxReasons).map((reason) => `${reason}.`)
  return [
    ...lines,
    ...reasons,
    ...more,
    ...describeRolloutSshAccessChanges(steps),
    ...describeIrreversibleSteps(steps).map((line) => paint('yellow', line)),
  ].join('\n')
}

/** Reasons that differ only in the host or part that they start with are listed once. */
function listOrderReasons(steps: readonly Step[]): readonly string[] {
  const names = new Set(steps.flatMap(({ part, writes }) => [part, ...writes.map(({ host }) => host)]))
  const findSubject = (reason: string) => reason.replace(/^the /, '').split(' ')[0] ?? ''
  const all = unique(steps.flatMap((step) => step.because))
  const jumpHosts = all.flatMap(
    (reason) => /^(.*) are changed last, because quorate/.exec(reason)?.[1]?.split(', ') ?? [],
  )
  const groups = groupByKey(
    all.filter((reason) => !jumpHosts.some((host) => reason.startsWith(`${host} is changed last, because quorate`))),
    (reason) => (names.has(findSubject(reason)) ? reason.replace(findSubject(reason), '') : reason),
  )
  return [...groups.values()].map(([first = '', ...others]) =>
    others.length === 0 ? first : `${first}. The same applies to ${others.map(findSubject).join(', ')}`,
  )
}

/** Warns about steps during which one more failure would take a group below its minimum. */
function formatZeroMarginWarning(margins: readonly (GroupFailureMargin & { readonly id: number })[]): string {
  const zeroMargin = margins.filter((margin) => margin.margin === 0)
  const quorum = zeroMargin.filter(isClusterQuorum).map((margin) => margin.id)
  const pools = zeroMargin.filter(
    (margin) => margin.external !== undefined || (margin.kind === 'pool' && !isRollingPool(margin)),
  )
  const names = unique(pools.map((margin) => margin.group)).toSorted()
  return [
    ...(quorum.length > 0
      ? [` During ${formatStepNumbersAsProse(quorum)}, the cluster loses quorum if one more vote is lost.`]
      : []),
    ...(pools.length > 0
      ? [
          `\nDuring ${formatStepNumbersAsProse(pools.map((margin) => margin.id))}, these groups fall below their minimum if one more member fails: ${names.join(', ')}.`,
        ]
      : []),
  ].join('')
}

/**
 * Whether the group exists only so that its members are changed one at a time. Such a group never tolerates a further
 * failure, so a warning would be noise.
 */
function isRollingPool({ before, needs }: GroupFailureMargin): boolean {
  return needs === 0 || (before > 2 && needs === before - 1)
}

function formatAcceptedOutage({
  id,
  group,
  before,
  during,
  needs,
}: GroupFailureMargin & { readonly id: number }): string {
  return `NOT safe (outage accepted): step ${id} reduces ${group} from ${before} to ${during} (needs ${needs}).`
}

const maxIrreversibleLines = 12

function describeIrreversibleSteps(steps: readonly Step[]): readonly string[] {
  const all = steps.flatMap((step) => listIrreversibleChanges([step]).map((what) => ({ id: step.id, what })))
  const lines = [...groupByKey(all, ({ what }) => what)].map(
    ([what, entries]) =>
      `A rollback of ${formatStepNumbersAsProse(entries.map(({ id }) => id))} cannot undo ${sanitizeForDisplay(what)}.`,
  )
  const more = lines.length - maxIrreversibleLines
  return more > 0
    ? [...lines.slice(0, maxIrreversibleLines), `… and ${more} more that cannot be undone (see --json)`]
    : lines
}

const maxEffectLines = 20

/** Empty if there are no effects. */
function formatChangeEffects(
  rollout: Rollout,
  { effects: all = [], edits, columns }: RolloutTextOptions,
  paint: Paint,
): string {
  if (all.length === 0) return ''
  const effects = mergeSimilarEffects(mergeInterruptions(all))
  const headline = wrapLines(paint('bold', formatLabChangeHeadline(all, rollout, edits)), columns)
  const lines = effects.slice(0, maxEffectLines).map((effect) => formatEffect(effect, columns, paint))
  const more = effects.length > maxEffectLines ? [`  … and ${effects.length - maxEffectLines} more (see --json)`] : []
  return [headline, ...lines, ...more.map((line) => wrapLines(line, columns)), '', ''].join('\n')
}

/** A command gets a line of its own and is never wrapped, so that it can be pasted. */
function formatEffect(effect: LabEffect, columns: number, paint: Paint): string {
  const command = findLeftoverCommand(effect)
  const detail = command === null ? effect.detail : effect.detail.slice(0, -command.length).trimEnd()
  const text = `${effect.severity === 'info' ? '-' : '!'} ${describeLabChangeEffect({ ...effect, detail })}`
  const prose = wrapLines(`  ${paint(effectStyle(effect), sanitizeForDisplay(text))}`, columns)
  return command === null ? prose : `${prose}\n      ${sanitizeForDisplay(command)}`
}

/** Services that are interrupted equally long share a line. The steps below name their hosts. */
function mergeInterruptions(effects: readonly LabEffect[]): readonly LabEffect[] {
  const groups = groupByKey(effects, (effect) =>
    effect.kind === 'service-interrupted' ? String(effect.seconds) : JSON.stringify(effect),
  )
  return [...groups.values()].map((group) => {
    const first = group[0] as LabEffect
    if (group.length === 1 || first.kind !== 'service-interrupted') return first
    const services = group.map(({ subject }) => subject).join(', ')
    return { ...first, detail: `Interrupted for up to ${first.seconds} s per host: ${services}.` }
  })
}

function effectStyle({ kind, severity }: LabEffect): TextStyle | null {
  if (severity === 'loss' || /-(removed|leaves|revoked|closed|unmanaged)$/.test(kind)) return 'red'
  if (severity !== 'info') return 'yellow'
  return /-(created|listed|joins|added|started|granted|opened)$/.test(kind) ? 'green' : null
}

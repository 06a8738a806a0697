/** Formats a plan for a terminal: the steps and their safety notes, or the reasons for refusing it. */
import type { LabEdit, LabEffect } from '../../../../renderers/renderer.ts'
import { possibleRefusalKind, isRefusalEffect } from '../../../../renderers/shared/model/lab-effect.ts'
import { findLeftoverCommand } from '../../analysis/leftover-effects.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { estimateRunDuration } from '../../hosts/operations/durations.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import type { GuestToCreate, RolloutPlan, Rollout } from '../../rollout/rollout.ts'
import { formatHostList, type LineCountLookup } from '../rollout-rows.ts'
import { describeLabChangeEffect, formatLabChangeHeadline, omitHeadline } from '../headline.ts'
import { limitEffects, mergeSimilarEffects } from '../effect-lines.ts'
import { wrapLines } from '../../wrap-lines.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { formatRolloutRefusals, formatSafety, omitOrderReasons } from './safety-text.ts'
import { createTerminalColorizer, noPaint, type Paint, type TextStyle } from './paint.ts'
import { formatStepLayout, buildRolloutStepTable, formatFoldedSteps } from './steps-text.ts'
import { formatDurationEstimate, formatDurationLines } from './duration-text.ts'
import type { FileDiff } from '../../bundle/diff.ts'
import { selectActualEffects } from '../actual-effects.ts'
import { summarizeFileChangeCounts } from '../changes-summary.ts'

export interface RolloutTextOptions {
  /** Width of the terminal, in characters. */
  readonly columns: number
  /** Defaults to false. */
  readonly colour?: boolean
  /** Labels of the two revisions, such as "a1b2c3d" and "9e8d7c6". Null if a side has none. */
  readonly from: string | null
  readonly to: string | null
  readonly lines: LineCountLookup
  /** Returns what `diff` shows. Absent if that is not known. */
  readonly listDiffs?: () => readonly FileDiff[]
  readonly effects?: readonly LabEffect[]
  readonly edits?: readonly LabEdit[] | undefined
  /** Lists the steps wave by wave, with the reasons for their order. Defaults to false. */
  readonly verbose?: boolean
}

const maxGuests = 12

/** No line is wider than `options.columns`, except for a command to paste. Ends with a newline. */
export function formatRolloutPlan(plan: RolloutPlan, options: RolloutTextOptions): string {
  const paint = createTerminalColorizer(options.colour ?? false)
  const { columns } = options
  if (plan.kind === 'refused') return wrapLines(formatRolloutRefusals(plan.refusals, paint), columns)
  return `${formatChangeEffects(plan.rollout, options, paint)}${wrapLines(`${formatSteps(plan, options, paint)}${formatPossibleRefusal(options, paint)}`, columns)}`
}

function formatSteps(plan: RolloutPlan & { kind: 'rollout' }, options: RolloutTextOptions, paint: Paint): string {
  const { rollout, estimate } = plan
  const { lines, columns, effects, verbose = false } = options
  const steps = rollout.waves.flat()
  const refusal = formatPredictedRefusal(effects, paint)
  if (steps.length === 0 && refusal !== null) return refusal

  const noted = omitNeedlessNotes(rollout, options)
  const others = `${formatNewGuests(noted, paint)}${formatManualTasks(noted, paint)}`
  const time = [...formatDurationLines(estimate), ''].join('\n')
  if (steps.length === 0) return `${others === '' ? `${describeLackOfSteps(options)}\n` : others}${time}`
  return [
    formatHeader(rollout, formatRolloutSizeSummary(rollout, estimate), options, paint),
    verbose
      ? formatStepLayout(buildRolloutStepTable(rollout, lines), columns, paint)
      : formatFoldedSteps(rollout, lines, columns, paint),
    refusal ?? formatRolloutNotes(noted, paint),
  ].join('\n')
}

function formatPossibleRefusal({ effects = [] }: RolloutTextOptions, paint: Paint): string {
  if (effects.some(isRefusalEffect) || !effects.some(({ kind }) => kind === possibleRefusalKind)) return ''
  return `${paint('yellow', 'may be refused')}: the dry run, "quorate deploy", asks the hosts.\n`
}

/** Takes the place of the notes, which would call the rollout safe. Null if no refusal is predicted. */
export function formatPredictedRefusal(effects: readonly LabEffect[] = [], paint: Paint = noPaint): string | null {
  if (!effects.some(isRefusalEffect)) return null
  return `${paint('red', 'will be refused')}: hosts that are at the base get none of this until the reasons above are resolved.\n`
}

/** Files can change without a step. For example, the configuration of a new guest is created with the guest. */
function describeLackOfSteps({ effects = [], listDiffs }: RolloutTextOptions): string {
  const diffs = listDiffs?.()
  if (diffs !== undefined && diffs.length > 0) return `no steps are needed for ${summarizeFileChangeCounts(diffs)}`
  if (effects.length === 0) return 'nothing to roll out: no files change on any host'
  return diffs === undefined ? 'no steps are needed' : 'no files change on any host'
}

/** Leaves out the new guests that the effects describe and, unless verbose, the reasons for the order. */
function omitNeedlessNotes(rollout: Rollout, { effects = [], verbose = false }: RolloutTextOptions): Rollout {
  const listed = mergeSimilarEffects(effects).length > maxEffectLines ? [] : effects
  const described = new Set(listed.filter(({ kind }) => kind === 'guest-created').map(({ subject }) => subject))
  const makes = listCreatedGuests(rollout, effects).filter(({ host }) => !described.has(host))
  return { ...rollout, makes, waves: verbose ? rollout.waves : rollout.waves.map((wave) => wave.map(omitOrderReasons)) }
}

/** The planner does not tell a new guest from one that is restored. */
export function listCreatedGuests(
  { makes = [] }: Rollout,
  effects: readonly LabEffect[] = [],
): readonly GuestToCreate[] {
  return makes.filter(({ host }) => !effects.some(({ kind, subject }) => kind === 'guest-restored' && subject === host))
}

/**
 * The notes below the table: why the rollout is safe, why it has this order, and what remains to be done manually. Ends
 * with a newline.
 */
export function formatRolloutNotes(rollout: Rollout, paint: Paint = noPaint): string {
  const steps = rollout.waves.flat()
  const safe = steps.length === 0 ? '' : `${formatSafety(steps, paint)}\n`
  return `${formatPackages(rollout)}${safe}${formatNewGuests(rollout, paint)}${formatManualTasks(rollout, paint)}`
}

/** One line per set of packages, with the hosts that newly need it. */
function formatPackages({ packages = [] }: Rollout): string {
  const sets = Map.groupBy(packages, (entry) => entry.packages.map(sanitizeForDisplay).join(', '))
  let text = ''
  for (const [names, hosts] of sets)
    text += `packages to install, if missing: ${names} on ${formatHostList(hosts.map(({ host }) => host))}\n`
  return text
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
export function formatManualTasks({ byHand: all = [] }: Rollout, paint: Paint = noPaint): string {
  let text = ''
  for (const { service, why, manual, automatic } of all) {
    const when = automatic === true ? 'before the first step' : 'manual step afterwards'
    text += `${paint('yellow', `${when}, for ${service}`)}: ${sanitizeForDisplay(why)}\n  ${sanitizeForDisplay(manual)}\n`
  }
  return text
}

function formatHeader(rollout: Rollout, counts: string, options: RolloutTextOptions, paint: Paint): string {
  const { from, to, columns } = options
  const sides =
    to === null ? '' : `   ${from === null ? '' : `${sanitizeForDisplay(from)} → `}${sanitizeForDisplay(to)}`
  const title = `rollout ${rollout.digest.slice(0, 8)}${sides}`
  return `${paint('bold', title)}${`${title}   ${counts}`.length <= columns ? '   ' : '\n'}${counts}\n`
}

/** For example "3 hosts, 5 files, 5 steps in 4 waves, about 56 s". Without `estimate`, only the steps count. */
export function formatRolloutSizeSummary(rollout: Rollout, estimate: DurationEstimate | undefined): string {
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  const hosts = new Set(writes.map((write) => write.host)).size
  const files = sumBy(writes, (write) => write.changes.length)
  return `${pluralize(hosts, 'host')}, ${pluralize(files, 'file')}, ${formatRolloutLength(rollout, estimate)}`
}

/** For example "5 steps in 4 waves, about 56 s". */
export function formatRolloutLength({ waves }: Rollout, estimate: DurationEstimate | undefined): string {
  const time = formatDurationEstimate(estimate ?? estimateRunDuration([], { waves }))
  return `${pluralize(waves.flat().length, 'step')} in ${pluralize(waves.length, 'wave')}, ${time}`
}

const maxEffectLines = 20

/** Empty if there are no effects. */
function formatChangeEffects(rollout: Rollout, options: RolloutTextOptions, paint: Paint): string {
  const { effects: all = [], edits, columns } = options
  if (all.length === 0) return ''
  const effects = mergeSimilarEffects(selectActualEffects(all, rollout))
  const summary = formatLabChangeHeadline(all, rollout, edits)
  const headline = wrapLines(paint('bold', summary), columns)
  const lines = limitEffects(effects, maxEffectLines).map((effect) =>
    formatEffect(omitHeadline(effect, summary), columns, paint),
  )
  const more = effects.length > lines.length ? [`  … and ${effects.length - lines.length} more (see --json)`] : []
  return [headline, ...lines, ...more.map((line) => wrapLines(line, columns)), '', ''].join('\n')
}

/** A command gets a line of its own and is never wrapped, so that it can be pasted. */
function formatEffect(effect: LabEffect, columns: number, paint: Paint): string {
  const command = findLeftoverCommand(effect)
  const detail = command === null ? effect.detail : effect.detail.slice(0, -command.length).trimEnd()
  const text = `${effect.severity === 'info' ? '-' : '!'} ${describeLabChangeEffect({ ...effect, detail })}`
  const prose = wrapLines(`  ${paint(effectStyle(effect), sanitizeForDisplay(text))}`, columns)
  if (effect.note !== undefined) return `${prose}\n${wrapLines(`    ${sanitizeForDisplay(effect.note)}`, columns)}`
  return command === null ? prose : `${prose}\n      ${sanitizeForDisplay(command)}`
}

function effectStyle({ kind, severity }: LabEffect): TextStyle | null {
  if (severity === 'loss' || isRefusalEffect({ kind }) || /-(removed|leaves|revoked|closed|unmanaged)$/.test(kind))
    return 'red'
  if (severity !== 'info') return 'yellow'
  return /-(created|restored|listed|joins|added|started|granted|opened)$/.test(kind) ? 'green' : null
}

/** Turns a rollout into display rows. Steps of one wave that do the same thing on several hosts share a row. */
import type { HostAction } from '../../../renderers/renderer.ts'
import { isQuorateProgram } from '../../../renderers/shared/model/own-files.ts'
import type { FileChange } from '../bundle/file-change.ts'
import { sanitizeForDisplay } from '../definition/display-value.ts'
import { groupByKey, unique } from '../../../renderers/shared/collections.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import type { LockstepSwitchoverPlan, Rollout, Step, StepChangesOnHost } from '../rollout/rollout.ts'

/** Keeps a number and its unit on one line. The table prints it as a space. */
export const nonBreakingSpace = '\u00a0'

/** Returns the number of changed lines in a file, or null if unknown. */
export type ChangedLineCountLookup = (change: FileChange) => number | null

export interface RolloutTableRow {
  /** Set if the row is condensed, so that `changes` has only this count. */
  readonly fileCount?: number
  /** Starts at 1. */
  readonly wave: number
  /** One step, or several that would be displayed identically. */
  readonly steps: readonly Step[]
  readonly part: string
  readonly hosts: readonly string[]
  /** For example "keepalived/keepalived.conf ~2 lines". The /etc/ prefix is omitted. */
  readonly changes: readonly string[]
  /** Unit actions and commands, for example "reload keepalived". */
  readonly actions: readonly string[]
  /** For example "pve2: corosync, interfaces ≤ 5 s". */
  readonly interrupts: readonly string[]
}

export function buildRolloutTableRows(rollout: Rollout, lines: ChangedLineCountLookup): readonly RolloutTableRow[] {
  return rollout.waves.flatMap((wave, index) => {
    const rows = new Map<string, RolloutTableRow & { steps: Step[]; hosts: string[] }>()
    for (const step of wave) {
      const row = stepToRow(step, index + 1, lines)
      const key = rowMergeKey(step, row)
      const merged = rows.get(key) ?? { ...row, steps: [] as Step[], hosts: [] as string[] }
      merged.steps.push(step)
      merged.hosts.push(...row.hosts)
      rows.set(key, merged)
    }
    return [...rows.values()]
  })
}

/** For example "pve1, pve2, pve3", or "12 hosts" if the list is long. */
export function formatHostList(hosts: readonly string[]): string {
  const names = hosts.join(', ')
  return hosts.length > 1 && names.length > 24 ? `${hosts.length} hosts` : names
}

function stepToRow(step: Step, wave: number, lines: ChangedLineCountLookup): RolloutTableRow {
  return {
    wave,
    steps: [step],
    part: step.part,
    hosts: step.writes.map((write) => write.host),
    changes: unique(step.writes.flatMap((write) => formatChanges(write.changes, lines))),
    actions:
      step.lockstep === undefined
        ? unique(step.writes.flatMap(formatActions))
        : formatLockstepActions(step, step.lockstep),
    interrupts: [...formatInterruptions(step), ...formatBatch(step)],
  }
}

/** Steps that take members out of a group each get their own row. */
function rowMergeKey(step: Step, row: RolloutTableRow): string {
  const isNonDisruptive = step.interrupts.length === 0 && step.groups.every((group) => group.during === group.before)
  return JSON.stringify([step.part, row.changes, row.actions, isNonDisruptive ? '' : step.id])
}

/** Several of quorate's own programs share the last line, so that they do not crowd out the lab's files. */
function formatChanges(changes: readonly FileChange[], lines: ChangedLineCountLookup): readonly string[] {
  const programs = changes.filter(isQuorateProgram)
  if (programs.length < 2) return changes.map((change) => formatChange(change, lines))
  return [
    ...changes.filter((change) => !isQuorateProgram(change)).map((change) => formatChange(change, lines)),
    ...[...groupByKey(programs, ({ kind }) => kind)].map(
      ([kind, all]) => `quorate's own programs, ${all.length} ${kind}`,
    ),
  ]
}

function formatChange(change: FileChange, lines: ChangedLineCountLookup): string {
  const path = sanitizeForDisplay(change.path.replace(/^\/etc\//, ''))
  if (change.stays === true) return `${path} stays`
  if (change.kind !== 'changed') return `${path} ${change.kind}`
  const count = lines(change)
  return count === null || count === 0 ? `${path} changed` : `${path} ~${count} ${count === 1 ? 'line' : 'lines'}`
}

/** For example "stop keepalived on pve2, pve3", "reload keepalived on pve1", "start keepalived on pve2, pve3". */
function formatLockstepActions(
  { writes }: Step,
  { inCharge, isLast = false, stop }: LockstepSwitchoverPlan,
): readonly string[] {
  const phases = [
    Object.entries(stop).flatMap(([host, acts]) => acts.map((act) => ({ host, action: formatAction(act) }))),
    ...[!isLast, isLast].map((isActiveHost) =>
      writes
        .filter(({ host }) => (host === inCharge) === isActiveHost)
        .flatMap((write) => formatActions(write).map((action) => ({ host: write.host, action }))),
    ),
  ]
  return phases.flatMap((phase) =>
    unique(phase.map(({ action }) => action)).map((action) => {
      const hosts = phase.flatMap((entry) => (entry.action === action ? [entry.host] : []))
      return `${action} on ${formatHostList(hosts)}`
    }),
  )
}

/**
 * Lists the actions that matter to a reader. Omits daemon-reload, and enable if the unit is also started, reloaded or
 * restarted.
 */
function formatActions({ acts, changes }: StepChangesOnHost): readonly string[] {
  const isFirst = changes.every((change) => change.kind === 'new')
  const hasAction = (unit: string, ...what: readonly string[]) =>
    acts.some((act) => 'unit' in act && act.unit === unit && what.includes(act.do))
  const shown = acts.filter((act) => {
    if (!('unit' in act)) return act.run.join(' ') !== 'systemctl daemon-reload'
    if (act.do === 'enable') return !hasAction(act.unit, 'start', 'reload', 'restart')
    if (act.do === 'start') return isFirst || !hasAction(act.unit, 'reload')
    return act.do !== 'reload' || !isFirst || !hasAction(act.unit, 'start')
  })
  return shown.map(formatAction)
}

function formatAction(act: HostAction): string {
  return 'unit' in act
    ? `${act.do} ${sanitizeForDisplay(act.unit.replace(/\.service$/, ''))}`
    : sanitizeForDisplay(act.run.join(' '))
}

/**
 * Lists the interrupted group members by host. What the members provide, such as a network (net:…), is listed only if
 * no member is interrupted, because it is otherwise implied.
 */
function formatInterruptions(step: Step): readonly string[] {
  const members = step.interrupts.filter((id) => !id.includes(':'))
  const named = members.length > 0 ? members : step.interrupts
  return [...groupByKey(named, extractHostFromMemberId)].map(([host, ids], index) => {
    const names = ids.map((id) => sanitizeForDisplay(host === '' ? id : id.slice(0, -host.length - 1)))
    const bound =
      index === 0 && step.maxSeconds > 0 ? ` ≤${nonBreakingSpace}${step.maxSeconds}${nonBreakingSpace}s` : ''
    return `${host === '' ? '' : `${host}: `}${names.join(', ')}${bound}`
  })
}

/** Each interrupting step has its own row, which would otherwise hide that several run together. */
function formatBatch({ beside, interrupts }: Step): readonly string[] {
  if (beside === undefined || interrupts.length === 0) return []
  return [`together with ${formatHostList(unique(beside.map(extractHostFromMemberId)))}`]
}

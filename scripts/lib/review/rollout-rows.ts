/** Turns a rollout into display rows. Steps of one wave that do the same thing on several hosts share a row. */
import type { HostAction } from '../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import { isApplicationDefinition, isQuorateProgram } from '../../../renderers/shared/model/own-files.ts'
import { changesOnlyActions, type FileChange } from '../bundle/compare.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import { unique, sumBy } from '../../../renderers/shared/collections.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import type { LockstepPlan, Rollout, Step, HostWrite, GroupFailureMargin } from '../rollout/rollout.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { FileDiff } from '../bundle/diff.ts'
import { limitList } from './lists.ts'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { displayCommand, hideSecretsInCommand } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

/** Keeps a number and its unit on one line. The table prints it as a space. */
export const nonBreakingSpace = '\u00a0'

/** Returns the number of changed lines in a file, or null if unknown. */
export type LineCountLookup = (change: FileChange) => number | null

export interface RolloutTableRow {
  /** Set if the row is condensed, so that `changes` has only this count. */
  readonly fileCount?: number
  /** Set if the row stands for several rows, which may be in different waves. */
  readonly folded?: readonly RolloutTableRow[]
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

export function buildRolloutTableRows(rollout: Rollout, lines: LineCountLookup): readonly RolloutTableRow[] {
  const rows = rollout.waves.flatMap((wave, index) => wave.map((step) => stepToRow(step, index + 1, lines)))
  return [...Map.groupBy(rows, rowMergeKey).values()].map((same) => ({
    ...same[0]!,
    steps: same.flatMap(({ steps }) => steps),
    hosts: same.flatMap(({ hosts }) => hosts),
  }))
}

/** For example "pve1, pve2, pve3", or "12 hosts" if the list is long. */
export function formatHostList(hosts: readonly string[]): string {
  const names = hosts.join(', ')
  return hosts.length > 1 && names.length > 24 ? `${hosts.length} hosts` : names
}

function stepToRow(step: Step, wave: number, lines: LineCountLookup): RolloutTableRow {
  return {
    wave,
    steps: [step],
    part: step.part,
    hosts: step.writes.map((write) => write.host),
    changes: unique(step.writes.flatMap((write) => formatChanges(write.changes, lines))),
    actions: step.lockstep ? formatLockstepActions(step, step.lockstep) : unique(step.writes.flatMap(formatActions)),
    interrupts: [...formatInterruptions(step), ...formatStoppedContainers(step), ...formatBatch(step)],
  }
}

/** Steps that take members out of a group each get their own row. */
function rowMergeKey({ wave, steps, part, changes, actions }: RolloutTableRow): string {
  const step = steps[0]!
  return JSON.stringify([wave, part, changes, actions, isDisruptive(step) ? step.id : ''])
}

export function isDisruptive({ interrupts, groups }: Step): boolean {
  return interrupts.length > 0 || groups.some(({ during, before }) => during !== before)
}

/** Several of quorate's own programs share the last line, so that they do not crowd out the lab's files. */
function formatChanges(written: readonly FileChange[], lines: LineCountLookup): readonly string[] {
  // An application's definition changes with almost every other file.
  const changes = written.length > 1 ? written.filter((change) => !isApplicationDefinition(change)) : written
  const programs = changes.filter(isQuorateProgram)
  if (programs.length < 2) return changes.map((change) => formatChange(change, lines))
  const texts = changes.filter((change) => !isQuorateProgram(change)).map((change) => formatChange(change, lines))
  for (const [kind, all] of Map.groupBy(programs, (change) => change.kind))
    texts.push(`quorate's own programs, ${all.length} ${kind}`)
  return texts
}

function formatChange(change: FileChange, lines: LineCountLookup): string {
  const path = sanitizeForDisplay(change.path.replace(/^\/etc\//, ''))
  // The guest may be destroyed afterwards.
  const guest = change.stays === true ? parseGuestConfigPath(change.path) : null
  if (guest !== null) return `guest ${guest.vmid} leaves the lab`
  if (change.stays === true) return `${path} stays`
  if (change.kind !== 'changed') return `${path} ${change.kind}`
  if (changesOnlyActions(change)) return 'onChange changed'
  const count = lines(change)
  return count === null || count === 0 ? `${path} changed` : `${path} ~${count} ${count === 1 ? 'line' : 'lines'}`
}

/** For example "stop keepalived on pve2, pve3", "reload keepalived on pve1", "start keepalived on pve2, pve3". */
function formatLockstepActions({ writes }: Step, { inCharge, isLast, stop }: LockstepPlan): string[] {
  const stops = Object.entries(stop).flatMap(([host, acts]) => acts.map((act) => ({ host, action: formatAction(act) })))
  const actions = writes.flatMap((write) => formatActions(write).map((action) => ({ host: write.host, action })))
  const active = actions.filter(({ host }) => host === inCharge)
  const standby = actions.filter(({ host }) => host !== inCharge)
  const phases = isLast === true ? [stops, standby, active] : [stops, active, standby]
  const byAction = phases.flatMap((phase) => [...Map.groupBy(phase, ({ action }) => action)])
  return byAction.map(([action, entries]) => `${action} on ${formatHostList(entries.map(({ host }) => host))}`)
}

/**
 * Lists the actions that matter to a reader. Omits daemon-reload, and enable if the unit is also started, reloaded or
 * restarted.
 */
function formatActions({ acts, changes }: HostWrite): readonly string[] {
  const isFirst = changes.every((change) => change.kind === 'new')
  const hasAction = (unit: string, ...what: readonly string[]) =>
    acts.some((act) => 'unit' in act && act.unit === unit && what.includes(act.do))
  const shown = acts.filter((act) => {
    if (!('unit' in act)) return act.run.join() !== 'systemctl,daemon-reload'
    if (act.do === 'enable') return !hasAction(act.unit, 'start', 'reload', 'restart')
    if (act.do === 'start') return isFirst || !hasAction(act.unit, 'reload')
    return act.do !== 'reload' || !isFirst || !hasAction(act.unit, 'start')
  })

  // Quotes show the user where YAML has split a command.
  const isOwn = changes.some(({ part }) => isCustomPart(part))
  return shown.map((act) =>
    formatAction(isOwn && 'run' in act ? { run: hideSecretsInCommand(act.run).map(quoteShellWord) } : act),
  )
}

function formatAction(act: HostAction): string {
  return 'unit' in act
    ? `${act.do} ${sanitizeForDisplay(act.unit.replace(/\.service$/, ''))}`
    : sanitizeForDisplay(displayCommand(act.run))
}

/**
 * Lists the interrupted group members by host. What the members provide, such as a network (net:…), is listed only if
 * no member is interrupted, because it is otherwise implied.
 */
function formatInterruptions(step: Step): readonly string[] {
  const members = step.interrupts.filter((id) => !id.includes(':'))
  const named = members.length > 0 ? members : step.interrupts
  return [...Map.groupBy(named, extractHostFromMemberId)].map(([host, ids], index) => {
    const names = ids.map((id) => sanitizeForDisplay(stripHostSuffix(id)))
    const bound =
      index === 0 && step.maxSeconds > 0 ? ` ≤${nonBreakingSpace}${step.maxSeconds}${nonBreakingSpace}s` : ''
    return `${host === '' ? '' : `${host}: `}${names.join(', ')}${bound}`
  })
}

/** An update stops the whole project, and any other edit the containers that use the file. They are in no group. */
function formatStoppedContainers({ part, writes }: Step): readonly string[] {
  const name = parseApplicationPartId(part)
  const stopsContainers = ({ changes }: HostWrite) =>
    !changes.every(isApplicationDefinition) &&
    !changes.some((change) => change.kind === 'new' && isApplicationDefinition(change))
  return name === null ? [] : writes.filter(stopsContainers).map(({ host }) => `${host}: containers of ${name}`)
}

export const batchPrefix = 'together with '

/** Each interrupting step has its own row, which would otherwise hide that several run together. */
function formatBatch({ beside, interrupts }: Step): readonly string[] {
  if (beside === undefined || interrupts.length === 0) return []
  return [`${batchPrefix}${formatHostList(unique(beside.map(extractHostFromMemberId)))}`]
}

/** Longer output does not fit on one screen. */
const screenHeightLines = 40

/**
 * Returns the rows unchanged if they fit. Otherwise each wave gets one row for its risk-free steps and one for each
 * risky part, with file counts instead of file names.
 */
export function condenseRolloutTableRows(rows: readonly RolloutTableRow[]): readonly RolloutTableRow[] {
  const height = sumBy(rows, ({ changes, actions }) => Math.max(1, Math.min(changes.length, 4), actions.length))
  if (height <= screenHeightLines) return rows
  const groups = Map.groupBy(rows, (row) => JSON.stringify([row.wave, isRiskFree(row) ? null : row.part]))
  return [...groups.values()].map(mergeRows)
}

/** True if the row interrupts nothing and affects neither a group nor SSH access. */
function isRiskFree({ interrupts, steps }: RolloutTableRow): boolean {
  return interrupts.length === 0 && steps.every(({ ways, groups }) => ways.length === 0 && groups.length === 0)
}

function mergeRows(rows: readonly RolloutTableRow[]): RolloutTableRow {
  const steps = rows.flatMap((row) => row.steps).toSorted((a, b) => a.id - b.id)
  const parts = unique(rows.map(({ part }) => part))
  const files = steps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes)).length
  // A long command is shortened to its first word, so that it fits on one line.
  const shorten = (text: string) => (text.length <= 40 ? text : `${text.split(' ', 1).join()} …`)
  const actions = unique(rows.flatMap((row) => row.actions)).map(shorten)
  return {
    wave: rows[0]?.wave ?? 0,
    steps,
    part: parts.join(', '),
    hosts: unique(rows.flatMap(({ hosts }) => hosts)),
    fileCount: files,
    changes: [`${parts.join(', ')}: ${pluralize(files, 'file')}`],
    actions: actions.length === 0 ? [] : [limitList(actions, 1).join(' ')],
    // Interruptions are never abbreviated.
    interrupts: unique(rows.flatMap(({ interrupts }) => interrupts)),
  }
}

/** Joins the rows that do the same on different hosts and leave the same votes. Every interruption keeps its line. */
export function foldIdenticalRows(rows: readonly RolloutTableRow[]): readonly RolloutTableRow[] {
  const foldKey = ({ steps, part, changes, actions, interrupts }: RolloutTableRow) => {
    const { id, groups, beside } = steps[0]!
    // "together with" would be ambiguous in a shared row.
    const isInBatch = beside !== undefined && interrupts.length > 0
    return JSON.stringify([part, changes, actions, groups, isInBatch ? id : ''])
  }
  return [...Map.groupBy(rows, foldKey).values()].map((folded) => {
    const first = folded[0]!
    if (folded.length === 1) return first
    const merged = mergeRows(folded)
    if (first.fileCount !== undefined) return { ...merged, actions: first.actions, folded }
    return { ...first, steps: merged.steps, hosts: merged.hosts, interrupts: merged.interrupts, folded }
  })
}

/** The lookup returns null for a change that is not in `diffs`. */
export function createLineCountLookup(diffs: readonly FileDiff[]): LineCountLookup {
  const counts = new Map<string, number>()
  for (const { hosts, path, added, removed } of diffs)
    for (const host of hosts) counts.set(`${host}:${path}`, Math.max(added, removed))
  return ({ host, path }) => counts.get(`${host}:${path}`) ?? null
}

export function stripHostSuffix(id: string): string {
  const host = extractHostFromMemberId(id)
  return host === '' ? id : id.slice(0, -host.length - 1)
}

export function quorumsLosingVotes({ groups }: Step): readonly GroupFailureMargin[] {
  return groups.filter(({ kind, before, during }) => kind === 'quorum' && during < before)
}

/** Whether one more failure during the step would cost a quorum, or a group such as Ceph's that quorate only plans for. */
export function hasNoVoteToSpare({ kind, external, before, during, margin }: GroupFailureMargin): boolean {
  return (kind === 'quorum' || external !== undefined) && during < before && margin <= 0
}

export type GroupCount = Pick<GroupFailureMargin, 'before' | 'during' | 'needs' | 'external'>

/** For example "ceph monitors 3 → 2 of 3, needs 2". Omits other groups, and those that lose no member. */
export function formatExternalGroupCounts(groups: readonly GroupCount[]): readonly string[] {
  return groups.flatMap(({ external, before, during, needs }) =>
    external === undefined || during === before
      ? []
      : [`${sanitizeForDisplay(external.title)} ${before} → ${during} of ${external.total}, needs ${needs}`],
  )
}

export function isClusterQuorum({ kind, external }: GroupFailureMargin): boolean {
  return kind === 'quorum' && external === undefined
}

/** Formats a deployment for a terminal: one progress line per event, and the final outcome. */
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { DeployEvent, RolloutStepPhase } from '../../hosts/event.ts'
import type { DeployOutcome, HostDeployOutcome } from '../../engine/outcome.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'
import { formatStepNumberRanges } from '../step-numbers.ts'
import { formatAdoptedHostFileList, formatNoLongerManagedFiles } from './adopted-text.ts'
import { formatPackageInstallOutcomes } from './packages-text.ts'
import { formatPlannedOperations, formatUnchecked, listNotableOperations } from './operations-text.ts'
import { formatPasteableConfigSnippets } from './snippets-text.ts'
import { formatPendingChanges } from './stopped-guests-text.ts'
import { formatManualFileEditDiff } from './manual-edit-text.ts'
import { formatFurtherRefusals, formatFailure } from './error-text.ts'

export interface DeployProgressFormatter {
  /**
   * Returns the event's lines, each with its newline. Empty while a step's phases are being collected into one line.
   */
  lines(event: DeployEvent): string
  /** Returns the remaining output, which closes an open log group. */
  close(): string
}

export interface ProgressOptions {
  /** The current time in milliseconds since 1970. */
  now(): number
  /** Wrap related lines in GitHub's collapsible log groups. */
  readonly groups: boolean
}

/** A step's line is printed after these phases. */
const flushAfterPhases: readonly RolloutStepPhase[] = ['armed', 'confirmed']

/** Each line has the time (UTC), the subject, and what happened. */
export function createDeployProgressFormatter({ now, groups }: ProgressOptions): DeployProgressFormatter {
  const pendingPhases = new Map<number, string[]>()
  const describePhase = createPhaseFormatter()
  let isGroupOpen = false
  const line = (subject: string, what: string) =>
    `${formatTime(now())}  ${subject.padEnd(9)} ${sanitizeForDisplay(what)}\n`
  const group = (title: string) => {
    if (!groups) return ''
    const start = `${isGroupOpen ? '::endgroup::\n' : ''}::group::${title}\n`
    isGroupOpen = true
    return start
  }
  const flush = (event: StepPosition & { readonly hosts: readonly string[] }) => {
    const phases = pendingPhases.get(event.step)
    pendingPhases.delete(event.step)
    return phases === undefined
      ? ''
      : line(formatHosts(event.hosts), `${formatStepPosition(event)} ${phases.join(' · ')}`)
  }
  return {
    lines(event) {
      switch (event.kind) {
        case 'lease':
          return line(
            'lock',
            `held on ${event.hosts.join(' ')} until ${formatTime(now() + event.seconds * 1000).slice(0, 5)}`,
          )
        case 'inspected':
          return line('inspect', formatInspection(event))
        case 'recovered':
        case 'installing':
        case 'progress':
        case 'guest':
          return line(event.host, event.detail)
        case 'key-generated':
          return line(event.host, `generated key ${event.key}, ${event.fingerprint}`)
        case 'planned':
          return event.steps === 0 ? '' : group(`rollout ${event.rollout.digest.slice(0, 8)}, ${event.steps} steps`)
        case 'phase': {
          const before = pendingPhases.get(event.step) ?? []
          pendingPhases.set(event.step, [...before, describePhase(event.phase, event.detail, event.isRollback)])
          return flushAfterPhases.includes(event.phase) ? flush(event) : ''
        }
        case 'failed': {
          const before = flush(event)
          return `${before}${line(formatHosts(event.hosts), `${formatStepPosition(event)} failed: ${event.why}`)}`
        }
        case 'reverted':
          return line(event.host, `${formatStepPosition(event)} ${event.detail}`)
        case 'kept':
          return line(event.host, `the previous ${event.path} was saved on the host in ${event.backupPath}`)
        case 'ha':
          return line('ha', `${formatStepPosition(event)} ${event.detail}`)
        case 'warning':
          return line('warning', event.detail)
        case 'waiting':
          return line('', event.detail)
        case 'done':
          return line('done', event.detail)
      }
    },
    close() {
      const end = isGroupOpen ? '::endgroup::\n' : ''
      isGroupOpen = false
      return end
    },
  }
}

/** Shows the result for each host. For a failure, also shows the cause, the current state and what to do next. */
export function formatDeploymentOutcome(outcome: DeployOutcome, apply: boolean): string {
  const hosts = Object.entries(outcome.hosts)
  const width = Math.max(0, ...hosts.map(([host]) => host.length))
  const rows = hosts.map(
    ([host, result]) =>
      `  ${host.padEnd(width)}  ${labelHost(result).padEnd(9)}  ${sanitizeForDisplay(result.detail)}\n`,
  )
  const adopted = formatAdoptedHostFileList(outcome.adopted ?? [])
  const planned = `${apply ? '' : formatPlannedOperations(outcome)}${formatUnchecked(outcome)}`
  const pending = formatPendingChanges(outcome.stoppedGuests).map((line) => `${line}\n`)
  const left = `${planned}${pending.join('')}${formatNoLongerManagedFiles(outcome.left ?? [])}${formatPackageInstallOutcomes(outcome.packages ?? [], apply)}${formatPasteableConfigSnippets(outcome.snippets ?? [])}`
  if (outcome.failure === null)
    return `${apply ? formatHostDeployResultCounts(outcome) : formatDryRun(outcome)}\n${rows.join('')}${adopted}${left}`
  const { failure, exit, logs = [], refusals = [] } = outcome
  const headline = `error: ${deploymentFailureHeading(outcome)} (exit ${exit})`
  const lines = [
    ...formatFailure(headline, { ...failure, why: failure.what, logs }),
    ...formatFurtherRefusals(refusals),
  ]
  return [`${lines.join('\n')}\n`, ...rows, adopted, left, ...(outcome.edits ?? []).map(formatManualFileEditDiff)].join(
    '',
  )
}

const hostLabels = ['applied', 'rebooted', 'pending', 'unchanged', 'reverted', 'unknown'] as const

/** In the JSON document, "unchanged" means only that nothing was written to the host. */
function labelHost({ outcome, rebooted, heldBack }: HostDeployOutcome): (typeof hostLabels)[number] {
  if (outcome !== 'unchanged') return outcome
  return rebooted === true ? 'rebooted' : heldBack === true ? 'pending' : outcome
}

/** The headline for a deployment that did not succeed. */
export function deploymentFailureHeading(outcome: DeployOutcome): string {
  const { exit, steps, held, rollout } = outcome
  if (held !== undefined) return 'not deployed: the previous deployment is unfinished'
  if (outcome.failure?.code === 'run-interrupted') return 'interrupted: the deployment is incomplete'
  const rolledBack = steps.filter((step) => step.outcome === 'reverted').length
  if (exit === 3 && rolledBack > 0)
    return `rolled back: all changes from this run were undone${describeExceptions(outcome)}`
  if (exit === 5) return 'another deployment is running'
  if (exit === 4 && rollout === null) return 'not deployed: manual action is needed first'
  if (exit === 4) return 'stopped: manual action is needed'
  return 'not deployed'
}

function describeExceptions(outcome: DeployOutcome): string {
  const done = listNotableOperations(outcome).filter((operation) => operation.outcome === 'done')
  if (done.some(({ kind }) => kind !== 'packages')) return ', except for those listed below'
  return outcome.packages?.some(({ state }) => state === 'installed') === true
    ? ', except that new packages remain installed'
    : ''
}

/**
 * The message for a run without steps. If some hosts were skipped or wait for an operator, the message does not claim
 * that all are up to date.
 */
export function formatNothingToDeploy(hosts: DeployOutcome['hosts']): string {
  const allUpToDate = Object.values(hosts).every((host) => labelHost(host) === 'unchanged' && host.behind !== true)
  return allUpToDate
    ? 'nothing to do: every host is up to date'
    : 'nothing to do in this run, but some hosts are not up to date'
}

/** For example "3 applied, 1 unchanged". */
export function formatHostDeployResultCounts({ hosts }: DeployOutcome): string {
  const outcomes = Object.values(hosts).map(labelHost)
  const counts = hostLabels.flatMap((end) => {
    const count = outcomes.filter((outcome) => outcome === end).length
    return count === 0 ? [] : [`${count} ${end}`]
  })
  return counts.join(', ')
}

function formatDryRun(outcome: DeployOutcome): string {
  const counts = { step: outcome.steps.length, operation: listNotableOperations(outcome).length }
  const work = Object.entries(counts).flatMap(([noun, count]) => (count === 0 ? [] : [pluralize(count, noun)]))
  if (work.length === 0) return formatNothingToDeploy(outcome.hosts)
  return `${work.join(' and ')} would run; nothing was changed (add --apply to deploy)`
}

function formatInspection({
  hosts,
  unreachable,
  driftCount,
  hasUnitDrift,
}: Extract<DeployEvent, { readonly kind: 'inspected' }>): string {
  const count = `${hosts.length} ${inflect(hosts, 'host')}`
  const unreachableNote = unreachable.length === 0 ? '' : ` · unreachable: ${unreachable.join(' ')}`
  if (hosts.length === 0) return `${count}${unreachableNote}`
  const withoutFiles = hasUnitDrift === true ? 'drift in units' : 'no drift'
  const drift = driftCount === 0 ? withoutFiles : `drift in ${driftCount} ${driftCount === 1 ? 'file' : 'files'}`
  return `${count}${unreachableNote} · ${drift}`
}

/** Longer details of a passed check are printed only the first time. */
const maxRepeatedDetailChars = 60
const passedCheckLabels: Partial<Record<RolloutStepPhase, string>> = {
  validated: 'validated',
  gated: 'safety check passed',
}

function createPhaseFormatter(): typeof formatPhase {
  const printed = new Set<string>()
  return (name, detail, isRollback) => {
    const text = formatPhase(name, detail, isRollback)
    const label = passedCheckLabels[name]
    if (label === undefined || detail.length <= maxRepeatedDetailChars) return text
    if (printed.has(text)) return label
    printed.add(text)
    return text
  }
}

function formatPhase(name: RolloutStepPhase, detail: string, isRollback: boolean): string {
  switch (name) {
    case 'staged':
      return `${isRollback ? 'rolling back: ' : ''}staged ${detail}`
    case 'validated':
      return detail
    case 'gated':
      return `safety check passed (${detail})`
    case 'armed':
      return `rollback timer set, ${detail}`
    case 'activated':
      return detail
    case 'probed':
      return detail
    case 'confirmed':
      return isRollback ? 'rolled back' : 'confirmed'
  }
}

interface StepPosition {
  readonly step: number
  readonly mergedSteps?: readonly number[]
  readonly steps: number
}

/** For example "3/12", or "3, 5–7/12" for merged steps. */
function formatStepPosition({ step, mergedSteps = [], steps }: StepPosition): string {
  return `${formatStepNumberRanges([step, ...mergedSteps])}/${steps}`
}

/** Abbreviates the list, because a wave can have a hundred hosts. */
function formatHosts(hosts: readonly string[]): string {
  return hosts.length <= 4 ? hosts.join(' ') : `${hosts.slice(0, 3).join(' ')} and ${hosts.length - 3} more`
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString().slice(11, 19)
}
